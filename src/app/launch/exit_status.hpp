#pragma once

// Converts the failures of a program to one line on standard error and an exit status.

#include <new>
#include <system_error>

#include "core/base/cannot_start.hpp"
#include "platform/os/resources.hpp"
#include "runtime/server/node/node_feed.hpp"

namespace ovid::app {

/// Prints the reason, and returns 1.
int fail_program(const char* why);

/// The exit status for invalid arguments, files or keys. A service manager that sets OVID_SYSEXITS
/// can tell them from failures that a restart may repair.
int configuration_status(int usual);

/// Calls the body of a main function, and reports the errors that keep it from starting.
template <typename Body>
int exit_status_of(const Body& body) {
  if (!can_throw()) return fail_program("out of memory");
  try {
    return body();
  } catch (const net::PortTaken& taken) {
    return fail_program(text_of(taken).c_str());
  } catch (const base::CannotStart& error) {
    return fail_program(error.what());
  } catch (const std::system_error& error) {  // /proc may be missing, or a thread may not start.
    return fail_program(error.what());
  } catch (const std::bad_alloc&) {
    return fail_program("out of memory");
  }
}

}  // namespace ovid::app

#pragma once

// The web server of `ovid explore --serve` and `ovid status --serve`. It listens on loopback only.
// Every request must name that address as its host, which defeats DNS rebinding, and all but the
// static page need a token.

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>

namespace ovid::web {

/// Returns the JSON reply to the body of a POST request. The text of an exception becomes the
/// member `error` of a reply with status 400.
using Handler = std::function<std::string(const std::string& body)>;

struct Site {
  std::string_view page{};  ///< HTML, with its scripts and styles inline
  std::uint16_t port = 0;   ///< 0: any free one
  /// By path. They run concurrently, on the threads of the server.
  std::map<std::string, Handler> handlers{};
  /// Gets the address of the page, with its token.
  std::function<void(const std::string&)> announce{};
  /// Runs again and again on the thread of serve(), and should return within a second or so.
  /// Returning false stops the server, once the running handlers have returned.
  std::function<bool()> work{};
};

/// False if Ovid was built without cpp-httplib.
bool can_serve();
/// Throws base::CannotStart if the port is taken, or unless can_serve().
void serve(const Site& site);

}  // namespace ovid::web

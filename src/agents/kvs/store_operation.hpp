#pragma once

// A request to the store as an operation of a history.

#include <optional>

#include "agents/kvs/store_request.hpp"
#include "analysis/history/operation.hpp"

namespace ovid::agents {

/// nullopt for requests that are not checked. `list` concerns all keys at once.
inline std::optional<history::Operation> operation_of(const StoreRequest& request) {
  using history::Kind;
  using history::Operation;
  switch (request.verb) {
    case Verb::Put:
      return Operation{.kind = Kind::Put, .key = request.key, .value = request.value};
    case Verb::Cas:
      return Operation{
          .kind = Kind::Cas, .key = request.key, .value = request.value, .old = request.old};
    case Verb::Get:
      return Operation{.kind = Kind::Get, .key = request.key};
    case Verb::Delete:
      return Operation{.kind = Kind::Delete, .key = request.key};
    case Verb::List:
    case Verb::Begin:
    case Verb::Invalid:
      break;
  }
  return std::nullopt;
}

}  // namespace ovid::agents

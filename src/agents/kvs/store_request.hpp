#pragma once

// Requests to the key-value store, as people type them and as clients send them.
//
// Logs hold requests in their wire form, refused ones too, and replicas execute them at different
// times. So the meaning of a wire form never changes; new behaviour gets a new version:
//
//   version 1   put KEY VALUE | get KEY | delete KEY | list [PREFIX] | cas KEY OLD NEW | begin
//               One space between fields; the last field of put and cas may contain spaces.
//               A write needs free capacity for its whole size.
//   version 2   "v2 " and the same, with the escapes \s (space), \n and \\ in every field.
//               A write needs capacity only for what it adds.

#include <cstdint>
#include <string>
#include <string_view>

#include "agents/kvs/transaction.hpp"

namespace ovid::agents {

/// How clients write Verb::Begin; people cannot ask for it.
inline constexpr std::string_view kBegin = "begin";
inline constexpr std::string_view kStoreFull = "refused the store is full: it holds 33554432 bytes";

/// Begin changes no value. A client sends it first, under a number above all that it has used,
/// which fences off the requests of its earlier incarnations.
enum class Verb : std::uint8_t { Put, Get, Delete, List, Cas, Begin, Invalid };

struct StoreRequest {
  Verb verb = Verb::Invalid;
  std::string key{};    ///< or the prefix of List
  std::string old{};    ///< what Cas expects
  std::string value{};  ///< what Put and Cas write; for Invalid, the error
  int version = 1;

  bool writes() const { return verb != Verb::Get && verb != Verb::List && verb != Verb::Invalid; }
};

/// Parses the wire form.
StoreRequest read_store_request(std::string_view text);

/// Parses what a person types: version 1, but with verbs in any case, extra blanks before a verb,
/// KEY or OLD, and double quotes around an OLD that contains spaces. The result has the lowest
/// version that can express it, since other services may speak only version 1.
StoreRequest read_typed_request(std::string_view text);

/// The wire form of a request that a person can type.
std::string text_of(const StoreRequest& request);

/// Replies "ok", "none", "value <value>", "differs", "keys <keys>" or "refused <reason>".
std::string execute_request(const StoreRequest& request, Transaction& transaction);

/// A reply of the store as a terminal shows it.
std::string text_for_people(std::string_view answer);

}  // namespace ovid::agents

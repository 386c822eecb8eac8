#pragma once

// Checks a client's arguments against the JSON Schemas of a method, for all languages alike.

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "agents/entities/application.hpp"

namespace ovid::entities {

/// The parameters of a public method or a query. Several threads may use one at once.
class Signature {
 public:
  /// The method's `parameters` must be valid JSON.
  Signature(const Schema::Type& type, const Schema::Method& method);

  /// Rewrites a JSON object or array as an array with a value for every parameter, in which numbers
  /// keep their digits. Returns why the arguments do not fit, or else an empty string.
  std::string bind(std::string& arguments) const;

 private:
  struct Parameter;

  std::string misuse(const std::string& problem) const;

  std::string label_;
  std::shared_ptr<const std::vector<Parameter>> parameters_;
};

/// The signatures of all public methods and queries of an application.
class Signatures {
 public:
  Signatures() = default;
  explicit Signatures(const Schema& schema);

  /// Takes stored names.
  const Signature& at(const std::string& type, const std::string& method) const {
    return by_type_.at(type).at(method);
  }
  /// Calls Signature::bind for the event of a client, and leaves any other event as it is.
  std::string bind(Event& event) const;

 private:
  std::map<std::string, std::map<std::string, Signature>> by_type_;
};

}  // namespace ovid::entities

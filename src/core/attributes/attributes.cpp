#include "ovid/config/attributes.hpp"

#include <utility>

#include "core/base/check.hpp"

namespace ovid::config {

void Attributes::set(std::string name, Value value) {
  values_.insert_or_assign(std::move(name), std::move(value));
}

bool Attributes::has(std::string_view name) const {
  return values_.contains(name);
}

template <typename Kind>
const Kind& Attributes::get(std::string_view name) const {
  const auto found = values_.find(name);
  const Kind* value = found == values_.end() ? nullptr : std::get_if<Kind>(&found->second);
  base::check(value, "an attribute is read with a type other than the declared one");
  return *value;
}

const std::string& Attributes::text(std::string_view name) const {
  return get<std::string>(name);
}

std::int64_t Attributes::number(std::string_view name) const {
  return get<std::int64_t>(name);
}

bool Attributes::flag(std::string_view name) const {
  return get<bool>(name);
}

const std::vector<std::int64_t>& Attributes::numbers(std::string_view name) const {
  return get<std::vector<std::int64_t>>(name);
}

const std::vector<std::string>& Attributes::texts(std::string_view name) const {
  return get<std::vector<std::string>>(name);
}

}  // namespace ovid::config

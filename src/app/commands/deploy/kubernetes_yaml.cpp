#include "app/commands/deploy/kubernetes_yaml.hpp"

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "core/base/base64.hpp"

namespace ovid::app {
namespace {

constexpr const char* kObjectHeader = R"(---
apiVersion: {}
kind: {}
metadata:
  name: "{}"
  labels: {{{}}}
)";

}  // namespace

std::optional<std::string> yaml_string(const std::string& text) try {
  // The escapes of JSON are also those of YAML, except that YAML has no surrogate pairs.
  const std::string json = nlohmann::json(text).dump(-1, ' ', true);
  const auto unit = [&json](std::size_t at) { return std::stoul(json.substr(at + 2, 4), {}, 16); };
  std::string yaml;
  for (std::size_t at = 0, size = 0; at < json.size(); at += size) {
    const bool is_pair = json.compare(at, 2, "\\u") == 0 && unit(at) >> 10 == 0x36;
    size = is_pair ? 12 : json[at] == '\\' ? 2 : 1;
    yaml += is_pair ? fmt::format("\\U{:08x}",
                                  0x10000 + ((unit(at) & 0x3ff) << 10 | (unit(at + 6) & 0x3ff)))
                    : json.substr(at, size);
  }
  return yaml;
} catch (const nlohmann::json::type_error&) {
  return std::nullopt;
}

std::size_t annotation_bytes(std::string_view yaml) {
  std::size_t size = 0;
  char previous = 0;
  for (const char c : yaml) {
    // Before Go 1.22, \b and \f took six bytes too.
    const bool is_long =
        c == '<' || c == '>' || c == '&' || (previous == '\\' && (c == 'b' || c == 'f'));
    size += is_long ? 6 : c == '"' || c == '\\' ? 2 : 1;
    previous = c;
  }
  return size;
}

std::string labels_of(const config::Configuration& service, const char* application) {
  return fmt::format(R"(app.kubernetes.io/name: {}, app.kubernetes.io/instance: "{}")", application,
                     service.name);
}

std::string object_header(const config::Configuration& service, const char* version,
                          const char* kind, const std::string& part, const char* application) {
  return fmt::format(kObjectHeader, version, kind,
                     part.empty() ? service.name : service.name + "-" + part,
                     labels_of(service, application));
}

DataEntry data_entry(const std::string& name, const std::string& contents) {
  if (const auto text = yaml_string(contents)) {
    DataEntry entry{fmt::format("  \"{}\": {}\n", name, *text), true};
    if (annotation_bytes(entry.line) <= kAnnotatedEntriesBytesMax) return entry;
  }
  return {fmt::format("  \"{}\": \"{}\"\n", name, base::in_base64(contents))};
}

std::string data_fields(const DeployedFiles& entries, const std::string& text_field,
                        const std::string& binary_field) {
  std::string texts;
  std::string binaries;
  for (const auto& [name, contents] : entries) {
    const DataEntry entry = data_entry(name, contents);
    (entry.is_text ? texts : binaries) += entry.line;
  }
  return (texts.empty() ? "" : text_field + ":\n" + texts) +
         (binaries.empty() ? "" : binary_field + ":\n" + binaries);
}

}  // namespace ovid::app

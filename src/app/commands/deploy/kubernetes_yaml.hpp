#pragma once
// The YAML that all kinds of Kubernetes objects share, and the limits on its size.

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include "app/commands/deploy/deployment.hpp"

namespace ovid::app {

inline constexpr std::size_t kEntryNameBytesMax = 253;
/// A client-side `kubectl apply` repeats each object in an annotation. The annotations of an object
/// hold 256 KiB, of which this leaves some to other tools.
inline constexpr std::size_t kAnnotationBytesMax = std::size_t{248} << 10;
inline constexpr std::size_t kAnnotatedEntriesBytesMax = kAnnotationBytesMax - 1024;

/// In printable ASCII, because YAML parsers fold or reject some other characters. Nullopt if the
/// text is not UTF-8.
std::optional<std::string> yaml_string(const std::string& text);

/// Returns the size of this YAML in kubectl's annotation, erring on the high side. That is JSON, in
/// which Go escapes the special characters of HTML.
std::size_t annotation_bytes(std::string_view yaml);

std::string labels_of(const config::Configuration& service, const char* application = "ovid");

/// The object has the name of the service, followed by `part` unless that is empty.
std::string object_header(const config::Configuration& service, const char* version,
                          const char* kind, const std::string& part = "",
                          const char* application = "ovid");

struct DataEntry {
  std::string line;
  bool is_text = false;
};

/// Text stays readable, unless its escapes would overflow the annotation.
DataEntry data_entry(const std::string& name, const std::string& contents);

/// The contents of a Secret or a ConfigMap, which have separate fields for text and for base64.
std::string data_fields(const DeployedFiles& entries, const std::string& text_field,
                        const std::string& binary_field);

}  // namespace ovid::app

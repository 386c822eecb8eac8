#pragma once
// Writes SVG. Text may be any bytes; `attributes` and `contents` are markup and are not escaped.

#include <string>
#include <string_view>

#include <fmt/format.h>

#include "core/base/shown.hpp"

namespace ovid::base::svg {

/// As the contents of an element (XML 1.0, sections 2.2 and 2.4).
inline std::string escape(std::string_view text) {
  std::string escaped;
  for (const char c : on_one_line(text))
    escaped += c == '&' ? "&amp;" : c == '<' ? "&lt;" : c == '>' ? "&gt;" : std::string(1, c);
  return escaped;
}

inline std::string text(int x, int y, std::string_view text, std::string_view attributes = "") {
  return fmt::format("<text x=\"{}\" y=\"{}\" {}>{}</text>\n", x, y, attributes, escape(text));
}

/// Text with a white outline, which stays legible on top of lines.
inline std::string label(int x, int y, std::string_view words, const std::string& attributes = "") {
  return text(x, y, words, "stroke='white' stroke-width='3' paint-order='stroke' " + attributes);
}

inline std::string rect(int x, int y, int width, int height, std::string_view attributes) {
  return fmt::format("<rect x='{}' y='{}' width='{}' height='{}' {}/>\n", x, y, width, height,
                     attributes);
}

inline std::string path(std::string_view data, std::string_view attributes) {
  return fmt::format("<path d=\"{}\" {}/>\n", data, attributes);
}

inline std::string arrow(std::string_view data) {
  return path(data, "fill='none' stroke='black' marker-end='url(#head)'");
}

inline std::string document(int width, int height, std::string_view attributes,
                            std::string_view contents) {
  return fmt::format(R"(<svg xmlns="http://www.w3.org/2000/svg" width="{0}" height="{1}"
  viewBox="0 0 {0} {1}" font-family="Helvetica, Arial, sans-serif" font-size="12">
<defs><marker id="head" viewBox="0 0 10 8" refX="11" refY="4" markerWidth="8" markerHeight="7"
  orient="auto"><path d="M0 0L10 4L0 8z"/></marker></defs>
<rect width="100%" height="100%" fill="white"/><g {2}>{3}</g></svg>
)",
                     width, height, attributes, contents);
}

}  // namespace ovid::base::svg

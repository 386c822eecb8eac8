#pragma once
// Text in XML documents, such as SVG pictures.

#include <string>
#include <string_view>

namespace ovid::base {

/// As the contents of an element (XML 1.0, section 2.4).
inline std::string xml_text(std::string_view text) {
  std::string escaped;
  for (const char c : text)
    if (c == '&' || c == '<')
      escaped += c == '&' ? "&amp;" : "&lt;";
    else
      escaped += c;
  return escaped;
}

}  // namespace ovid::base

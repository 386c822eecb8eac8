#pragma once
// Text in XML documents, such as SVG pictures.

#include <string>
#include <string_view>

#include "core/base/shown.hpp"

namespace ovid::base {

/// As the contents of an element (XML 1.0, section 2.4).
inline std::string xml_text(std::string_view text) {
  std::string escaped;
  for (const char c : on_one_line(text))
    if (c == '&' || c == '<' || c == '>')
      escaped += c == '&' ? "&amp;" : c == '<' ? "&lt;" : "&gt;";
    else
      escaped += c;
  return escaped;
}

}  // namespace ovid::base

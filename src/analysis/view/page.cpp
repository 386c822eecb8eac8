#include "analysis/view/page.hpp"

#include <cstddef>

#include "core/base/base64.hpp"
#include "core/base/check.hpp"

namespace ovid::view {

std::string page_with(std::string_view data) {
  constexpr std::string_view kBegin = "<script id=\"run\" type=\"text/plain\">";
  const std::size_t at = kPage.find(kBegin);
  base::check(at != std::string_view::npos, "the page has a place for its data");
  std::string page(kPage.substr(0, at + kBegin.size()));
  page += base::in_base64(data);
  return page += kPage.substr(at + kBegin.size());
}

}  // namespace ovid::view

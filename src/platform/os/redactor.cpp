#include "platform/os/redactor.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <numeric>
#include <set>
#include <sstream>
#include <utility>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "core/base/base64.hpp"
#include "core/base/letter_case.hpp"
#include "platform/os/environment.hpp"
#include "platform/os/secret_parts.hpp"

namespace ovid::app {
namespace {

/// A shorter value would match ordinary text.
constexpr std::size_t kRedactedBytesMin = 6;
/// A credential that is cut short or wrapped is recognized by pieces of this size.
constexpr std::size_t kSecretFragmentBytes = 12;
/// An error may quote a JSON document that has a URL, so escapes nest.
constexpr int kNestedEscapesMax = 3;
/// Node.js prints only this much of a Buffer.
constexpr std::size_t kPrintedBufferBytes = 50;

constexpr std::array<std::pair<std::string_view, char>, 15> kNamedEscapes{{{"\\\\", '\\'},
                                                                           {"\\\"", '"'},
                                                                           {"\\'", '\''},
                                                                           {"\\/", '/'},
                                                                           {"\\n", '\n'},
                                                                           {"\\r", '\r'},
                                                                           {"\\t", '\t'},
                                                                           {"&amp;", '&'},
                                                                           {"&lt;", '<'},
                                                                           {"&gt;", '>'},
                                                                           {"&quot;", '"'},
                                                                           {"&#34;", '"'},
                                                                           {"&#43;", '+'},
                                                                           {"&#39;", '\''},
                                                                           {"&#x27;", '\''}}};

/// Appends what the first byte or escape sequence of the text stands for. Returns its length.
std::size_t append_unescaped(std::string_view text, std::string& to) {
  for (const auto& [escape, byte] : kNamedEscapes)
    if (text.starts_with(escape)) {
      to += byte;
      return escape.size();
    }
  for (const std::string_view prefix : {"%", "\\x"}) {
    if (!text.starts_with(prefix) || text.size() < prefix.size() + 2) continue;
    const char* const digits = text.data() + prefix.size();
    unsigned char byte = 0;
    if (std::from_chars(digits, digits + 2, byte, 16).ptr != digits + 2) continue;
    to += static_cast<char>(byte);
    return prefix.size() + 2;
  }
  // The second length is that of a surrogate pair.
  for (const std::size_t length : {6U, 12U}) {
    if (!text.starts_with("\\u") || text.size() < length) break;
    const auto parsed =
        nlohmann::json::parse(fmt::format("\"{}\"", text.substr(0, length)), nullptr, false);
    if (!parsed.is_string()) continue;
    to += parsed.get_ref<const std::string&>();
    return length;
  }
  to += text.front();
  return 1;
}

/// A text from which layers of escapes are removed.
struct UnescapedText {
  explicit UnescapedText(std::string_view original) : text(original), origins(text.size() + 1) {
    std::iota(origins.begin(), origins.end(), 0);
  }

  /// Returns false if no layer is left.
  bool remove_layer() {
    if (++layers > kNestedEscapesMax || text.find_first_of("%\\&") == text.npos) return false;
    const std::string escaped = std::exchange(text, {});
    const std::vector<std::size_t> earlier = std::exchange(origins, {});
    for (std::size_t at = 0; at < escaped.size();) {
      const std::size_t origin = earlier[at];
      at += append_unescaped(std::string_view(escaped).substr(at), text);
      origins.resize(text.size(), origin);
    }
    origins.push_back(earlier.back());
    return text.size() < escaped.size();
  }

  std::string text;
  std::vector<std::size_t> origins;  ///< Each byte, and the end, has its offset in the original.
  int layers = 0;
};

bool is_ascii_text(std::string_view text) {
  return std::ranges::all_of(text, [](char c) { return (c >= ' ' && c <= '~') || c == '\n'; });
}

std::string with_byte_replaced(std::string text, char from, char to) {
  std::ranges::replace(text, from, to);
  return text;
}

/// Libraries change the case of host names and UUIDs, and drop hyphens. A text that does not look
/// random has only its own spelling, because another one may be an ordinary word.
std::set<std::string> spellings_of(std::string text) {
  if (!looks_random(text)) return {text};
  std::set<std::string> all{text, base::upper_case(text)};
  text = base::lower_case(text);
  all.insert(text);
  std::erase(text, '-');
  all.insert({text, base::upper_case(text)});
  return all;
}

std::vector<std::string> fragments_of(std::string_view value) {
  std::vector<std::string> fragments;
  for (std::size_t at = 0; at + kSecretFragmentBytes <= value.size(); ++at)
    if (const std::string_view fragment = value.substr(at, kSecretFragmentBytes);
        looks_random(fragment) && is_ascii_text(fragment))
      fragments.emplace_back(fragment);
  return fragments;
}

/// Converts those characters of UTF-8 that Latin-1 has.
std::string as_latin1(std::string_view text) {
  std::string bytes;
  for (std::size_t at = 0; at < text.size(); ++at) {
    const char first = text[at];
    if ((first == '\xc2' || first == '\xc3') && at + 1 < text.size())
      bytes += static_cast<char>((first & 3) << 6 | (text[++at] & 63));
    else
      bytes += first;
  }
  return bytes;
}

/// Within longer data, the bytes have one of three alignments, and share their outer digits.
std::vector<std::string> base64_forms(const std::string& bytes) {
  std::vector<std::string> forms{base::in_base64(bytes)};
  for (std::size_t shift = 0; shift < 3; ++shift) {
    forms.push_back(base::in_base64(std::string(shift, ' ') + bytes)
                        .substr(0, (shift + bytes.size()) * 4 / 3)
                        .substr((shift * 4 + 2) / 3));
    forms.push_back(with_byte_replaced(with_byte_replaced(forms.back(), '+', '-'), '/', '_'));
  }
  return forms;
}

}  // namespace

Redactor::Redactor() : Redactor(inherited_secrets()) {}

Redactor::Redactor(const std::map<std::string, std::string>& secrets) {
  for (const auto& [name, value] : secrets) {
    add_secret(name, value);
    if (const std::string decoded = base::from_base64(value); is_ascii_text(decoded))
      add_secret(name, decoded);
  }
}

void Redactor::add_secret(const std::string& name, const std::string& value) {
  add_encodings(name, value);
  for (const std::string& each : fragments_of(base::in_base64(value))) add_pattern(name, each);
  for (UnescapedText whole(value);;) {
    const std::string_view target = request_target_in(whole.text);
    add_spellings(name, target);
    add_spellings(name, target.substr(0, target.find('?')));
    // An escaped password may have the very bytes that delimit it, so it is unescaped by itself.
    for (const std::string& credential : credentials_in(whole.text)) {
      UnescapedText part(credential);
      do {
        add_encodings(name, part.text);
        for (const std::string& each : fragments_of(part.text)) add_spellings(name, each);
      } while (part.remove_layer());
    }
    if (!whole.remove_layer()) return;
  }
}

void Redactor::add_encodings(const std::string& name, const std::string& value) {
  if (value.size() < kRedactedBytesMin) return;
  // A worker's output is logged line by line.
  std::istringstream lines(value);
  for (std::string line; std::getline(lines >> std::ws, line);) {
    line.erase(line.find_last_not_of(" \t\r") + 1);
    add_spellings(name, line);
    add_spellings(name, with_byte_replaced(line, ' ', '+'));
    add_spellings(name, with_byte_replaced(line, '+', ' '));
  }
  std::string hex;
  for (const char byte : value) hex += fmt::format(" {:02x}", static_cast<unsigned char>(byte));
  add_spellings(name, hex.substr(1));
  add_spellings(name, hex.substr(1, 3 * kPrintedBufferBytes - 1));
  std::erase(hex, ' ');
  add_pattern(name, hex);
  add_pattern(name, base::upper_case(hex));
  // Some libraries encode the password of Basic authentication in Latin-1.
  for (const std::string& bytes : {value, as_latin1(value)})
    for (const std::string& form : base64_forms(bytes)) add_pattern(name, form);
}

void Redactor::add_spellings(const std::string& name, std::string_view text) {
  for (const std::string& each : spellings_of(std::string(text))) add_pattern(name, each);
}

void Redactor::add_pattern(const std::string& name, const std::string& pattern) {
  if (pattern.size() >= kRedactedBytesMin)
    patterns_[pattern.substr(0, kRedactedBytesMin)].emplace(pattern, name);
}

std::vector<Redactor::Match> Redactor::matches_in(std::string_view text) const {
  std::vector<Match> matches;
  UnescapedText layer(text);
  do {
    for (std::size_t at = 0; at + kRedactedBytesMin <= layer.text.size(); ++at) {
      const auto candidates = patterns_.find(layer.text.substr(at, kRedactedBytesMin));
      if (candidates == patterns_.end()) continue;
      for (const auto& [pattern, name] : candidates->second)
        if (std::string_view(layer.text).substr(at).starts_with(pattern))
          matches.emplace_back(layer.origins[at], layer.origins[at + pattern.size()], name);
    }
  } while (layer.remove_layer());
  return matches;
}

std::string Redactor::redacted(std::string_view text) const {
  if (!has_secrets()) return std::string(text);
  // All matches are found first, because secrets may overlap or occur in a replacement.
  std::vector<Match> matches = matches_in(text);
  // Secrets may share their beginning, so the longest match at an offset gives the name.
  std::ranges::stable_sort(matches, {}, [&](const Match& each) {
    return std::pair(std::get<0>(each), text.size() - std::get<1>(each));
  });
  std::string result;
  std::size_t copied = 0;
  for (const auto& [begin, end, name] : matches) {
    if (begin >= copied)
      result += fmt::format("{}[secret {}]", text.substr(copied, begin - copied), name);
    copied = std::max(copied, end);
  }
  result += text.substr(copied);
  return result;
}

}  // namespace ovid::app

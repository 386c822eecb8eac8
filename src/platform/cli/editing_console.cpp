#include "platform/cli/editing_console.hpp"

#ifdef OVID_HAS_LIBEDIT

#include <algorithm>
#include <cerrno>
#include <clocale>
#include <cstdio>
#include <cwchar>
#include <initializer_list>
#include <string>
#include <string_view>

#include <fmt/format.h>
#include <histedit.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "core/base/shown.hpp"

namespace ovid::app {
namespace {

constexpr int kHistoryMax = 1000;
constexpr const char* kPrompt = "> ";
constexpr std::size_t kTabColumns = 8;

std::size_t columns() {
  winsize size{};
  return ioctl(STDOUT_FILENO, TIOCGWINSZ, &size) == 0 && size.ws_col > 0 ? size.ws_col : 80;
}

/// How often the prompt and this text wrap as libedit draws them. A tab ends at the next tab stop
/// or with its row, and a control character looks like ^A.
std::size_t wraps_of(std::string_view text) {
  const std::size_t row = columns();
  std::size_t width = std::string_view(kPrompt).size();
  std::mbstate_t state{};
  while (!text.empty()) {
    wchar_t character = 0;
    const std::size_t bytes = std::mbrtowc(&character, text.data(), text.size(), &state);
    if (bytes == 0 || bytes > text.size()) break;
    if (const std::size_t column = width % row; character == L'\t')
      width += std::min(kTabColumns - column % kTabColumns, row - column);
    else
      width += character < L' ' ? 2 : static_cast<std::size_t>(std::max(wcwidth(character), 0));
    text.remove_prefix(bytes);
  }
  return width / row;
}

/// Adds the keys that libedit's emacs mode lacks, as xterm, tmux, rxvt, PuTTY, the Linux console
/// and the terminals of macOS encode them.
void bind_keys(EditLine* editor) {
  const auto bind = [editor](const char* action, std::initializer_list<std::string> keys) {
    for (const std::string& key : keys) el_set(editor, EL_BIND, key.c_str(), action, nullptr);
  };
  bind("ed-insert", {"^I"});
  bind("ed-move-to-beg", {"^[[1~", "^[[7~"});
  bind("ed-move-to-end", {"^[[4~", "^[[8~"});
  bind("ed-delete-next-char", {"^[[3~"});
  bind("ed-prev-word", {"^[Od", "^[[5D", "^[^[[D", "^[^[OD"});
  bind("em-next-word", {"^[Oc", "^[[5C", "^[^[[C", "^[^[OC"});
  bind("ed-delete-prev-word", {"^[^?", "^[^H"});
  bind("em-delete-next-word", {"^[[3\\^", "^[^[[3~"});
  // The parameter stands for Meta, or for a combination of Shift, Alt and Ctrl.
  for (const char modifiers : std::string_view("23456789")) {
    bind("ed-prev-word", {fmt::format("^[[1;{}D", modifiers)});
    bind("em-next-word", {fmt::format("^[[1;{}C", modifiers)});
    bind("em-delete-next-word", {fmt::format("^[[3;{}~", modifiers)});
  }
  // Ctrl-W cuts back to white space, as in a shell. libedit has no such action, so a macro combines
  // three.
  bind("em-set-mark", {"^X1"});
  bind("vi-prev-big-word", {"^X2"});
  bind("em-kill-region", {"^X3"});
  el_set(editor, EL_BIND, "-s", "^W", "^X1^X2^X3", nullptr);
}

/// Moves the cursor up, and clears everything from there on.
void clear_from(std::size_t rows_above) {
  if (rows_above > 0) std::fputs(fmt::format("\x1b[{}A", rows_above).c_str(), stdout);
  std::fputs("\r\x1b[J", stdout);
}

class EditingConsole final : public Console {
 public:
  EditingConsole(int news, OnNews on_news)
      : Console(news, std::move(on_news)),
        editor_(el_init("ovid", stdin, stdout, stderr)),
        history_(history_init()) {
    HistEvent event{};
    ::history(history_, &event, H_SETSIZE, kHistoryMax);
    ::history(history_, &event, H_SETUNIQUE, 1);
    el_set(editor_, EL_CLIENTDATA, this);
    el_set(editor_, EL_EDITOR, "emacs");
    bind_keys(editor_);
    el_set(editor_, EL_HIST, ::history, history_);
    el_set(
        editor_, EL_PROMPT, +[](EditLine*) { return const_cast<char*>(kPrompt); });
    el_set(
        editor_, EL_GETCFN, +[](EditLine* editor, wchar_t* character) {
          void* self = nullptr;
          el_get(editor, EL_CLIENTDATA, &self);
          return static_cast<EditingConsole*>(self)->read_character(*character);
        });
  }
  ~EditingConsole() override {
    el_set(editor_, EL_BIND, "-r", "^W", nullptr);  // el_end would leak the text of this macro.
    el_end(editor_);                                // gives the terminal back as it was
    history_end(history_);
  }

  std::optional<std::string> read_line() override {
    int bytes = 0;
    editing_ = true;
    const char* line = el_gets(editor_, &bytes);
    editing_ = false;
    if (line == nullptr || bytes <= 0 || ended_) {
      std::fputs("\n", stdout);  // what follows does not stand behind the prompt
      std::fflush(stdout);
      return std::nullopt;
    }
    std::string text(line, static_cast<std::size_t>(bytes));
    if (text.ends_with('\n')) text.pop_back();
    HistEvent event{};
    if (!text.empty()) ::history(history_, &event, H_ENTER, text.c_str());
    last_rows_ = wraps_of(text) + 1;
    return text;
  }

  void print(const std::string& text) override {
    if (editing_) {
      el_resize(editor_);
      const LineInfo* typed = el_line(editor_);
      const std::string_view before(typed->buffer,
                                    static_cast<std::size_t>(typed->cursor - typed->buffer));
      clear_from(wraps_of(before));
    }
    std::fputs(base::printable_lines(text).c_str(), stdout);
    std::fflush(stdout);
    if (editing_) el_set(editor_, EL_REFRESH);
  }

  void take_back_line() override {
    clear_from(last_rows_);
    std::fflush(stdout);
  }

 private:
  /// 1, or 0 at the end of the input.
  int read_character(wchar_t& character) {
    std::mbstate_t state{};
    while (!ended_) {
      char byte = 0;
      const ssize_t count = wait_for_input() ? read(STDIN_FILENO, &byte, 1) : 0;
      if (count < 0 && (errno == EINTR || errno == EAGAIN)) continue;
      ended_ = count <= 0;
      if (ended_) break;
      const std::size_t used = std::mbrtowc(&character, &byte, 1, &state);
      if (used <= 1) return 1;
      if (used == static_cast<std::size_t>(-1)) state = {};  // no character: left out
    }
    return 0;
  }

  EditLine* const editor_;
  History* const history_;
  bool editing_ = false;
  bool ended_ = false;
  std::size_t last_rows_ = 0;  // of the last line, with its prompt
};

}  // namespace

std::unique_ptr<Console> make_editing_console(int news, Console::OnNews on_news) {
  if (isatty(STDIN_FILENO) == 0 || isatty(STDOUT_FILENO) == 0) return nullptr;
  std::setlocale(LC_CTYPE, "C.UTF-8");  // characters of several bytes are edited as one
  return std::make_unique<EditingConsole>(news, std::move(on_news));
}

}  // namespace ovid::app

#else

namespace ovid::app {

std::unique_ptr<Console> make_editing_console(int, Console::OnNews) {
  return nullptr;
}

}  // namespace ovid::app

#endif

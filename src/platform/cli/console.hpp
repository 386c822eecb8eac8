#pragma once
// Where a person types lines and reads what happens meanwhile: standard input and output.

#include <chrono>
#include <cstddef>
#include <deque>
#include <functional>
#include <optional>
#include <string>
#include <utility>

#include "core/wire/line_splitter.hpp"
#include "core/wire/master_line.hpp"

namespace ovid::app {

/// Longest line: with "broadcast " before it, it is one for the master port.
inline constexpr std::size_t kTypedBytesMax = wire::kLineBytesMax - 10;

/// Used on one thread.
class Console {
 public:
  /// Called whenever `news` is readable, while the person is waited for. False ends the waiting.
  using OnNews = std::function<bool()>;

  Console(int news, OnNews on_news) : news_(news), on_news_(std::move(on_news)) {}
  virtual ~Console() = default;
  Console(const Console&) = delete;
  Console& operator=(const Console&) = delete;

  /// The next line without its end; nullopt if there is none any more, or on_news returned false.
  virtual std::optional<std::string> read_line() = 0;
  /// Whole lines. What is being typed stays visible below them.
  virtual void print(const std::string& text) = 0;
  /// The last line that was read is going to be printed in another form.
  virtual void take_back_line() {}
  /// Waits for news only. False if on_news returned false, or at the end.
  bool wait_for_news(std::chrono::steady_clock::time_point end) { return wait(-1, end); }
  /// Reports a line that was not delivered.
  void discard(const std::string& why);
  /// Whether that has happened to input that no user was typing.
  bool lost_piped_input() const { return lost_piped_input_; }

 protected:
  /// Waits until standard input has something; calls on_news meanwhile.
  bool wait_for_input();

 private:
  bool wait(int input, std::chrono::steady_clock::time_point end);

  const int news_;
  const OnNews on_news_;
  bool lost_piped_input_ = false;
};

/// A pipe, a file, or a terminal whose lines the kernel edits.
class PlainConsole final : public Console {
 public:
  using Console::Console;
  std::optional<std::string> read_line() override;
  void print(const std::string& text) override;

 private:
  wire::LineSplitter splitter_{kTypedBytesMax};
  std::deque<std::string> lines_;
  bool ended_ = false;
};

}  // namespace ovid::app

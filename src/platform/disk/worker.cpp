#include "platform/disk/worker.hpp"

#include <cerrno>
#include <exception>
#include <utility>

#include <sys/eventfd.h>

#include "core/base/check.hpp"
#include "core/base/match.hpp"

namespace ovid::disk {
namespace {

Descriptor make_event() {
  Descriptor event(eventfd(0, EFD_CLOEXEC));
  if (event.number() < 0) fail("create an eventfd for the store");
  return event;
}

void set(const Descriptor& event) {
  eventfd_write(event.number(), 1);
}

/// Waits until it is set, and resets it.
void wait_for(const Descriptor& event) {
  eventfd_t count = 0;
  while (eventfd_read(event.number(), &count) != 0) base::check(errno == EINTR, "eventfd_read");
}

/// To write so much into memory takes less time than two threads need to wake each other.
constexpr std::size_t kSmallBytes = std::size_t{32} << 10;

bool is_small(const store::Work& work) {
  const auto* plan = std::get_if<store::Plan>(&work);
  if (!plan) return false;
  std::size_t bytes = 0;
  for (const store::Step& step : *plan)
    if (const auto* write = std::get_if<store::WriteBytes>(&step))
      bytes += write->bytes.size() + write->zeros;
  return bytes <= kSmallBytes;
}

}  // namespace

Worker::Worker(const Folder& folder)
    : folder_(folder),
      in_memory_(folder.is_in_memory()),
      writer_(folder),
      wanted_(make_event()),
      finished_(make_event()),
      thread_([this] { run(); }) {}

Worker::~Worker() {
  ends_ = true;
  set(wanted_);
  thread_.join();
}

void Worker::begin(store::Work wanted) {
  base::check(!busy_, "the disk has not finished its last work");
  busy_ = true;
  work_ = std::move(wanted);
  // The caller must not wait for a descriptor, because it is the thread that frees them.
  if (in_memory_ && is_small(work_) && !writer_.opens_file(std::get<store::Plan>(work_)))
    work();
  else
    set(wanted_);
}

Worker::Outcome Worker::take() {
  wait_for(finished_);  // it is set, or will be at once: see run()
  done_ = false;
  busy_ = false;
  return std::move(outcome_);
}

void Worker::run() {
  for (;;) {
    wait_for(wanted_);
    if (ends_) return;
    work();
  }
}

void Worker::work() {
  outcome_ = outcome_of(work_);
  // In this order: whoever is woken finds the outcome, and does not have to look again and again
  // while this thread has lost the processor.
  done_.store(true, std::memory_order_release);
  set(finished_);
}

Worker::Outcome Worker::outcome_of(const store::Work& work) try {
  return std::visit(
      base::Match{
          [this](const store::Plan& plan) -> Outcome {
            writer_.carry_out(plan);
            return PlanDone{};
          },
          [this](const store::ReadFile& file) -> Outcome { return folder_.read(file.name); },
      },
      work);
} catch (const std::exception& error) {
  return Failed{error.what()};
}

}  // namespace ovid::disk

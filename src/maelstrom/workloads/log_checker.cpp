#include "maelstrom/workloads/log_checker.hpp"

#include <fmt/format.h>

namespace ovid::maelstrom {
namespace {

class LogChecker {
 public:
  explicit LogChecker(Findings& findings) : findings_(findings) {}

  void check(const History& history) {
    for (const Operation& each : history)
      if (each.type() == "send") add_send(each);
    for (const Operation& each : history) {
      if (each.is_ok("poll")) add_poll(each);
      if (each.type() != "commit_offsets") continue;
      for (const auto& [key, offset] : each.request.at("offsets").items()) {
        logs_[key].committed.insert(offset.get<std::int64_t>());
        if (each.status == Operation::Status::Ok && offset > 0 && !logs_[key].first_commit)
          logs_[key].first_commit = &each;
      }
    }
    for (const auto& [key, log] : logs_) check_losses(key, log);
    for (const Operation& each : history) {
      if (each.is_ok("poll")) check_order(each);
      if (each.type() == "list_committed_offsets") positions_.erase({each.process, each.role});
      if (each.is_ok("list_committed_offsets")) check_commits(each);
    }
  }

 private:
  struct Entry {
    std::string message;
    const Operation* witness;
    const Operation* poll = nullptr;
  };
  struct Sighting {
    std::int64_t offset;
    const Operation* witness;
  };
  struct Log {
    std::map<std::int64_t, Entry> entries;
    std::map<std::string, Sighting> offsets;        // by message
    std::map<std::string, const Operation*> sends;  // by message
    std::map<std::size_t, Sighting> last_sent;      // by process
    std::set<std::int64_t> committed{0};
    const Operation* first_commit = nullptr;
  };

  Entry& add_entry(const std::string& key, std::int64_t offset, const std::string& message,
                   const Operation& witness) {
    Log& log = logs_[key];
    Entry& entry = log.entries.try_emplace(offset, Entry{message, &witness}).first->second;
    if (entry.message != message)
      findings_.add(Problem::InconsistentOffsets,
                    fmt::format("offset {} of key {} has two messages", offset, key),
                    {entry.witness, &witness});
    const Sighting first =
        log.offsets.try_emplace(message, Sighting{offset, &witness}).first->second;
    if (first.offset != offset)
      findings_.add(
          Problem::Duplicate,
          fmt::format("a message of key {} has the offsets {} and {}", key, first.offset, offset),
          {first.witness, &witness});
    return entry;
  }

  void add_send(const Operation& send) {
    const auto key = send.request.at("key").get<std::string>();
    const std::string message = json_text(send.request.at("msg"));
    logs_[key].sends[message] = &send;
    if (!send.is_ok("send")) return;
    const auto offset = send.reply.at("offset").get<std::int64_t>();
    add_entry(key, offset, message, send);
    const Sighting last = std::exchange(logs_[key].last_sent[send.process], {offset, &send});
    if (last.witness && offset < last.offset)
      findings_.add(Problem::NonmonotonicSend, "the offsets of one client's sends go backwards",
                    {last.witness, &send});
  }

  void add_poll(const Operation& poll) {
    for (const auto& [key, entries] : poll.reply.at("msgs").items())
      for (const Json& entry : entries) {
        const std::string message = json_text(entry[1]);
        add_entry(key, entry[0].get<std::int64_t>(), message, poll).poll = &poll;
        const Operation* const send = logs_[key].sends[message];
        if (!send)
          findings_.add(Problem::InventedMessage,
                        fmt::format("nobody has sent {} to key {}", describe(entry[1]), key),
                        {&poll});
        else if (send->status == Operation::Status::Fail)
          findings_.add(Problem::AbortedRead, "a message was polled although its send failed",
                        {send, &poll});
      }
  }

  void check_losses(const std::string& key, const Log& log) {
    const Operation* later_poll = nullptr;
    for (auto each = log.entries.rbegin(); each != log.entries.rend(); ++each) {
      const auto& [offset, entry] = *each;
      if (entry.poll)
        later_poll = entry.poll;
      else if (later_poll)
        findings_.add(
            Problem::LostWrite,
            fmt::format("offset {} of key {} was never polled, but a later one was", offset, key),
            {entry.witness, later_poll});
      else
        findings_.add(
            Problem::Unseen,
            fmt::format("offset {} of key {} was never polled, not even at the end", offset, key),
            {entry.witness});
    }
  }

  void check_order(const Operation& poll) {
    for (const auto& [key, entries] : poll.reply.at("msgs").items()) {
      const auto& known = logs_[key].entries;
      Sighting& last = positions_[{poll.process, poll.role}][key];
      const Json& wanted = member(poll.request.at("offsets"), key);
      if (!entries.empty() &&
          (wanted.is_null() || known.lower_bound(wanted.get<std::int64_t>()) !=
                                   known.find(entries[0][0].get<std::int64_t>())))
        findings_.add(
            Problem::MisplacedPoll,
            fmt::format("the messages of key {} do not begin at the requested offset", key),
            {&poll});
      for (const Json& entry : entries) {
        const Sighting before = std::exchange(last, {entry[0].get<std::int64_t>(), &poll});
        if (!before.witness || known.upper_bound(before.offset) == known.find(last.offset))
          continue;
        std::vector polls{before.witness};
        if (before.witness != &poll) polls.push_back(&poll);
        const bool skips = last.offset > before.offset;
        findings_.add(
            skips ? Problem::PollSkip : Problem::NonmonotonicPoll,
            fmt::format("a client got offset {} of key {} right after {}{}", last.offset, key,
                        before.offset, skips ? ", although there is a message between them" : ""),
            polls);
      }
    }
  }

  void check_commits(const Operation& listing) {
    for (const Json& name : listing.request.at("keys")) {
      const auto key = name.get<std::string>();
      const Log& log = logs_[key];
      const Json& offset = member(listing.reply.at("offsets"), key);
      if (offset.is_null() && log.first_commit && log.first_commit->completed < listing.invoked &&
          log.first_commit->node == listing.node)
        findings_.add(Problem::ForgottenCommit, "no offset is listed for key " + key,
                      {log.first_commit, &listing});
      if (offset > 0 && !log.committed.contains(offset.get<std::int64_t>()))
        findings_.add(Problem::InventedCommit, "nobody has committed this offset of key " + key,
                      {&listing});
    }
  }

  Findings& findings_;
  std::map<std::string, Log> logs_;
  // What each process has last polled, by key. The final polls begin afresh.
  std::map<std::pair<std::size_t, Operation::Role>, std::map<std::string, Sighting>> positions_;
};

}  // namespace

void check_logs(const History& history, Findings& findings) {
  LogChecker(findings).check(history);
}

}  // namespace ovid::maelstrom

#include "verify/maelstrom/workloads/log_checker.hpp"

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
      for (const auto& [key, offset] : each.request.at("offsets").items())
        logs_[key].commits.push_back({offset.get<std::int64_t>(), &each});
    }
    for (const auto& [key, log] : logs_) {
      check_losses(key, log);
      check_final_polls(key, log);
    }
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
    std::set<std::string> final_readers{};  // nodes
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
    std::vector<Sighting> commits;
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
    if (poll.role == Operation::Role::Final) final_readers_.insert(poll.node);
    for (const auto& [key, entries] : poll.reply.at("msgs").items())
      for (const Json& entry : entries) {
        const std::string message = json_text(entry[1]);
        Entry& polled = add_entry(key, entry[0].get<std::int64_t>(), message, poll);
        polled.poll = &poll;
        if (poll.role == Operation::Role::Final) polled.final_readers.insert(poll.node);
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

  /// Maelstrom is content if any node returns a message.
  void check_final_polls(const std::string& key, const Log& log) {
    for (const auto& [offset, entry] : log.entries)
      for (const std::string& node : final_readers_)
        if (entry.poll && entry.witness->is_ok("send") && !entry.final_readers.contains(node))
          return findings_.add(
              Problem::IncompleteNode,
              fmt::format("the final polls of {} lack offset {} of key {}", node, offset, key),
              {entry.witness});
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

  /// Returns a commit that must have replaced the listed offset, whether a commit overwrites the
  /// offset or only raises it. Other nodes may learn of a commit late, so theirs prove nothing.
  static const Operation* forgotten_commit(const Log& log, std::optional<std::int64_t> listed,
                                           const Operation& listing) {
    const auto is_local_and_ok = [&](const Operation& commit) {
      return commit.node == listing.node && commit.status == Operation::Status::Ok;
    };
    auto last_set = base::Duration::min();  // when the listed offset may last have been stored
    for (const auto& [offset, commit] : log.commits)
      if (offset == listed && commit->invoked <= listing.completed)
        last_set = std::max(last_set,
                            is_local_and_ok(*commit) ? commit->completed : base::Duration::max());
    for (const auto& [offset, commit] : log.commits)
      if (offset > std::max<std::int64_t>(0, listed.value_or(0)) && is_local_and_ok(*commit) &&
          last_set < commit->invoked && commit->completed < listing.invoked)
        return commit;
    return nullptr;
  }

  void check_commits(const Operation& listing) {
    for (const Json& name : listing.request.at("keys")) {
      const auto key = name.get<std::string>();
      const Log& log = logs_[key];
      const Json& given = member(listing.reply.at("offsets"), key);
      const auto listed = given.is_null() ? std::nullopt : std::optional(given.get<std::int64_t>());
      if (listed > 0 && std::ranges::count(log.commits, *listed, &Sighting::offset) == 0)
        findings_.add(Problem::InventedCommit, "nobody has committed this offset of key " + key,
                      {&listing});
      else if (const Operation* commit = forgotten_commit(log, listed, listing))
        findings_.add(
            Problem::ForgottenCommit,
            (listed ? "an outdated offset is listed for key " : "no offset is listed for key ") +
                key,
            {commit, &listing});
    }
  }

  Findings& findings_;
  std::map<std::string, Log> logs_;
  std::set<std::string> final_readers_;  // the nodes that have answered a final poll
  // What each process has last polled, by key. The final polls begin afresh.
  std::map<std::pair<std::size_t, Operation::Role>, std::map<std::string, Sighting>> positions_;
};

}  // namespace

void check_logs(const History& history, Findings& findings) {
  LogChecker(findings).check(history);
}

}  // namespace ovid::maelstrom

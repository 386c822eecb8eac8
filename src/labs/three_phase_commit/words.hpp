#pragma once
// Texts of words with one blank between them, in which messages and the log are written: people can
// read them in a packet capture.

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "core/base/fields.hpp"
#include "labs/three_phase_commit/transaction.hpp"

namespace ovid::three_phase_commit {

std::string text_of(const Processes& processes);      ///< `0,2,5`; `-` if there is none
std::string text_of(const Group& group);              ///< `4/0,2,5`, the number first
std::string text_of(const Term& term);                ///< `3:0`, the coordinator last
std::string text_of(const TransactionId& id);         ///< `7@3:0`
std::string text_of(const RequestId& id);             ///< `1.2.5`: origin, life, number
std::string text_of(const Operation& operation);      ///< `add song url` or `delete song`
std::string text_of(const Request& request);          ///< `1.2.5 add song url`
std::string text_of(const Transaction& transaction);  ///< `7@3:0 0,1,2 1.2.5 add song url`
std::string text_of(const Decision& decision);        ///< `commit 7@3:0 1.2.5`

/// Reads such a text from its beginning. What does not fit is an error that stays; what is read
/// then is of no use.
class Words : public base::FieldReader {
 public:
  using FieldReader::FieldReader;

  Processes processes();
  Group group();
  Term term();
  TransactionId transaction_id();
  RequestId request_id();
  Operation operation();
  Request request();
  Transaction transaction();
  Decision decision();
  /// The place of the next word in a list; an error if it is not there.
  template <typename Choice, typename List>
  Choice choice(const List& names) {
    const std::string_view found = word();
    for (std::size_t i = 0; i < names.size(); ++i)
      if (names[i] == found) return static_cast<Choice>(i);
    fail();
    return {};
  }

 private:
  base::NodeId process_in(std::string_view text);
  Processes processes_in(std::string_view text);
  Term term_in(std::string_view text);
};

}  // namespace ovid::three_phase_commit

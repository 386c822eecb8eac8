#pragma once
// The history of a run whose boxes were recorded: what clients of key-value stores asked and were
// told, from their notes.

#include "analysis/history/operation.hpp"
#include "core/record/reader.hpp"
#include "ovid/config/configuration.hpp"

namespace ovid::app {

/// In order of invocation; times begin with the run. The configuration, which may be null, tells
/// the stores apart; without it there has to be one only. Throws base::CannotStart with one line if
/// notes are missing, because then nobody can say what the store has done.
history::History history_of(const record::Run& run, const config::Configuration* grid);

}  // namespace ovid::app

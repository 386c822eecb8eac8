#pragma once

// Fills scenarios::all(). At first the leader of "x" is on box a.

#include "age_scenarios.hpp"
#include "agents_scenarios.hpp"
#include "change_scenarios.hpp"
#include "cost_scenarios.hpp"
#include "disk_scenarios.hpp"
#include "failback_scenarios.hpp"
#include "late_scenarios.hpp"
#include "progress_scenarios.hpp"
#include "replication_scenarios.hpp"
#include "resharding_scenarios.hpp"
#include "task_scenarios.hpp"
#include "time_scenarios.hpp"
#include "version_scenarios.hpp"
#include "worker_scenarios.hpp"

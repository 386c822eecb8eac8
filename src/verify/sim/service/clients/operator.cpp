#include "verify/sim/service/clients/operator.hpp"

#include <algorithm>
#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <iterator>
#include <map>
#include <set>
#include <utility>
#include <variant>

#include <fmt/format.h>

#include "agents/entities/limits.hpp"
#include "agents/entities/requests.hpp"
#include "core/base/cannot_start.hpp"
#include "replication/cluster/layout/planner.hpp"
#include "runtime/operator/applications.hpp"
#include "runtime/operator/backup.hpp"
#include "runtime/operator/changes.hpp"
#include "runtime/operator/restore.hpp"
#include "verify/sim/faults/schedule.hpp"
#include "verify/sim/service/box_services.hpp"
#include "verify/sim/service/checkers/backup_checker.hpp"
#include "verify/sim/service/checkers/entity_checker.hpp"
#include "verify/sim/service/faults/upgrades.hpp"

namespace ovid::service_sim {
namespace {

/// The odds below are per interval.
constexpr std::chrono::milliseconds kDrawInterval{100};
constexpr std::uint64_t kBackupOdds = 80;
constexpr std::uint64_t kBackupOddsDuringChange = 3;
constexpr std::uint64_t kRestoreOdds = 80;
constexpr std::uint64_t kAbortOdds = 40;
constexpr std::uint64_t kKillOdds = 150;
constexpr std::uint64_t kLossOdds = 80;
constexpr std::uint64_t kSlowDonorOdds = 15;
constexpr std::uint64_t kRetryOdds = 3;
constexpr std::uint64_t kResumeOdds = 15;
constexpr std::uint64_t kDropOdds = 8;
constexpr std::uint64_t kTaskRetryOdds = 10;
constexpr std::uint64_t kRaiseOdds = 40;
/// These odds are per step of a restore.
constexpr std::uint64_t kFounderCrashOdds = 8;
constexpr std::uint32_t kDropTimeoutMs = 3000;

constexpr std::array kStoreRareStates{"backup completed", "data replaced by a restore",
                                      "lost majority restored"};

/// The process of one command.
class CommandProcess final : public app::Transport {
 public:
  using Body = std::function<void(CommandProcess&)>;

  CommandProcess(ServiceRun& run, OperatorNetwork& network, Body body)
      : run_(run), network_(network) {
    session.after({}, [this, body = std::move(body)] { body(*this); });
  }

  /// The error with which it gives up in this turn, if any.
  std::string advance() try {
    while (const auto delivery = has_ended ? std::nullopt : inbox_->take(now())) {
      has_missed_a_box |= !delivery->error.empty();
      session.receive(*delivery);
    }
    if (!has_ended) session.tick();
    return {};
  } catch (const base::CannotStart& error) {
    has_ended = true;
    return error.what();
  }

  app::OperatorSession session{*this};
  std::function<void(const app::rpc::Command&)> on_send{};
  bool has_ended = false;
  bool has_missed_a_box = false;
  std::string progress{};

 private:
  std::uint64_t next() override { return run_.random(std::uint64_t{1} << 62); }
  base::Time now() const override { return run_.world().now(); }
  std::uint64_t send(const std::string& box, app::rpc::Command command,
                     base::Duration timeout) override {
    if (on_send) on_send(command);
    return network_.send(inbox_, box, std::move(command), timeout);
  }
  std::vector<std::string> box_names() const override {
    std::vector<std::string> names;
    for (const auto& [name, number] : run_.scenario.boxes) names.push_back(name);
    return names;
  }
  std::vector<std::string> discover(const cluster::Layout& /*layout*/) override { return {}; }
  void show(const std::string& line) override { progress = line; }

  ServiceRun& run_;
  OperatorNetwork& network_;
  const std::shared_ptr<OperatorNetwork::Inbox> inbox_ = std::make_shared<OperatorNetwork::Inbox>();
};

class Operator final : public Plugin {
 public:
  explicit Operator(ServiceRun& run)
      : run_(run),
        specs_(run.scenario.specs),
        boxes_(*run.find<BoxServices>()),
        upgrades_(*run.find<Upgrades>()),
        entities_(*run.find<EntityChecker>()),
        checker_(run, *run.find<Callers>()) {
    boxes_.on_turn = [this] { return turn(); };
    changes_left_ = specs_.size() > 2 ? 2 + run.random(4) : specs_.size() - 1;
    choose_change({});
    for (const auto& [id, plan] : run.grid.agents)
      if (is_checked_store(run, id) || run.kind_of(id).application) stores_.push_back(plan.name);
    if (stores_.empty() || !run.scenario.randomize) return;
    for (const char* name : kStoreRareStates) run.coverage.states[name];
    backs_up_ = one_in(2);
    // A restore is a disruption, and would break a user's invariants unless they are told of it.
    const auto has_invariants = [&run](const std::string& store) {
      const auto invariants = run.invariants_of(run.id_of(store));
      const auto* observer = dynamic_cast<const entities::Observer*>(invariants.get());
      return invariants && !(run.kind_of(run.id_of(store)).application && observer &&
                             observer->tolerates_restores());
    };
    may_restore_ = !run.scenario.faults.empty() && std::ranges::none_of(stores_, has_invariants);
    restores_ = one_in(3) && may_restore_;
    loses_majority_ =
        restores_ && !run.scenario.checks_progress && may_inject(sim::Verb::DiskWipe) && one_in(2);
    run.holds_clients = restores_ && one_in(2);
    if (may_inject(sim::Verb::Cut) && one_in(2)) boxes_.network.stall_one_in = 8 << run.random(3);
    for (const std::string& store : stores_) choose_droppable(store);
  }

  void stepped(SimulatedBox& /*box*/, const cluster::Machine& machine, const cluster::Input& input,
               const cluster::Step& /*step*/, bool is_read) override {
    if (restores_) checker_.stepped(machine, input, is_read);
  }

  std::optional<std::string> pending() const override {
    for (const auto& [name, command] : commands_)
      return "`ovid " + name + "` has not ended (" + command->progress + ")";
    if (checker_.has_lost()) return "a lost majority is not restored (" + last_error_ + ")";
    for (const std::string& store : stores_)
      if (app::awaits_resumption(run_.groups.layout(), store))
        return store + " is still paused (" + last_error_ + ")";
    if (changes_left_ > 0) return "the change has not begun (" + last_error_ + ")";
    return std::nullopt;
  }

  void finish() override { checker_.finish(); }

  std::string describe() const override {
    std::string lines;
    if (specs_.size() > 1)
      lines = "checked: each change, run as with --delete-data, ends unless a fault is permanent\n";
    if (!stores_.empty() && run_.scenario.randomize)
      lines += fmt::format("checked: backups hold all acknowledged writes{}\n",
                           may_restore_ ? ", restores fence the old groups" : "");
    return lines;
  }

 private:
  using Boxes = std::set<cluster::BoxNumber>;

  bool one_in(std::uint64_t odds) { return run_.random(odds) == 0; }
  bool may_inject(sim::Verb verb) const {
    return run_.scenario.randomize && std::ranges::count(run_.scenario.faults, verb) > 0;
  }
  /// How long a fault that begins now may last.
  base::Duration time_for_faults() const {
    return sim::quiet_from(run_.scenario.length) - run_.world().now().time_since_epoch();
  }

  bool turn() {
    checker_.review();
    const cluster::Layout& layout = run_.groups.layout();
    if (layout.change && std::exchange(reviewed_token_, layout.token) != layout.token)
      review_founders(layout);
    // A command may send its token again after the change has begun.
    if (changes_left_ > 0 && apply_tokens_.contains(layout.token) &&
        std::exchange(begun_token_, layout.token) != layout.token) {
      ++run_.coverage.states["change begun"];
      --changes_left_;
      choose_change(run_.world().now());
    }
    if (layout.grid != 0 && run_.world().now() >= next_draw_) draw(layout);
    for (auto& [name, command] : commands_)
      if (std::string error = command->advance(); !error.empty()) last_error_ = std::move(error);
    std::erase_if(commands_, [](const auto& each) { return each.second->has_ended; });
    if (run_.holds_clients && has_tried_restore_ && !commands_.contains("restore"))
      run_.holds_clients = false;
    return !commands_.empty();
  }

  void draw(const cluster::Layout& layout) {
    next_draw_ = run_.world().now() + kDrawInterval;
    const bool is_idle = run_.world().idle();
    for (const std::string& store : stores_)
      if (checker_.is_lost(store) && one_in(kRetryOdds)) restore(store, one_in(2));
    for (const std::string& store : stores_)
      if (app::awaits_resumption(layout, store) && !layout.change &&
          (is_idle || one_in(kResumeOdds)))
        resume(store);
    for (const std::string& store : stores_)
      if (entities_.has_parked_tasks(store) && (is_idle || one_in(kTaskRetryOdds)))
        visit(store, {.subject = entities::Visit::Subject::Tasks,
                      .action = entities::Visit::Action::Retry});
    if (changes_left_ > 0 && !layout.change && !checker_.has_lost() &&
        (is_idle || run_.world().now() >= change_due_) && one_in(kRetryOdds))
      apply(specs_[next_spec_]);
    for (const std::string& store : stores_)
      if (const std::size_t bytes = entities_.bytes_at_end_of_margin(store);
          bytes > 0 && !layout.change && !checker_.has_lost() &&
          one_in(is_idle ? kRetryOdds : kRaiseOdds))
        raise_capacity(store, (is_idle ? 4 : 1) * bytes);
    if (is_idle) {
      run_.holds_clients = false;
      return;
    }
    if (layout.change && !layout.aborted && (specs_.size() > 2 || !layout.change->has_file) &&
        one_in(kAbortOdds))
      abort(layout);
    if (!commands_.empty() && run_.scenario.randomize && one_in(kKillOdds))
      commands_.erase(commands_.begin());
    if (upgrades_.draw_command()) upgrade();
    if (stores_.empty()) return;
    const std::string& store = stores_[run_.random(stores_.size())];
    if (run_.holds_clients) {
      has_tried_restore_ = true;
      return restore(store, false);
    }
    if (!layout.spec.agents.contains(store)) return;
    if (backs_up_ && one_in(layout.change ? kBackupOddsDuringChange : kBackupOdds)) back_up(store);
    if (droppable_.contains(store) && one_in(kDropOdds)) drop(store);
    if (backs_up_ && layout.move && one_in(kSlowDonorOdds))
      slow_down(layout.groups.at(layout.move->from));
    if (restores_ && one_in(kRestoreOdds)) restore(store, true);
    if (loses_majority_ && one_in(kLossOdds)) lose_majority(layout, store);
  }

  void choose_change(base::Time now) {
    if (changes_left_ == 0) return;
    next_spec_ = (next_spec_ + 1 + run_.random(specs_.size() - 1)) % specs_.size();
    // An early change leaves time for further ones, or for the loss of a zone.
    const bool is_early = specs_.size() > 2 || !specs_[next_spec_].zones.empty();
    const auto pause_max =
        static_cast<std::uint64_t>(run_.scenario.length.count()) * 2 / 3 / (is_early ? 3 : 1);
    change_due_ = now + base::Duration(static_cast<std::int64_t>(run_.random(pause_max + 1)));
  }

  /// Unless a command of this name is running. It takes something away from the `losers`.
  void start(const std::string& name, const Boxes& losers, CommandProcess::Body body) {
    if (commands_.contains(name)) return;
    commands_[name] = std::make_unique<CommandProcess>(run_, boxes_.network, std::move(body));
    if (one_in(losers.empty() ? 16 : 4)) partition(losers);
  }

  /// Scheduled faults seldom coincide with a command.
  void partition(const Boxes& losers) {
    sim::Action action;
    action.verb = sim::Verb::Partition;
    const bool is_random = losers.empty() || one_in(2);
    for (const auto& [name, number] : run_.scenario.boxes) {
      const bool is_cut_off = is_random ? one_in(3) : losers.contains(number);
      (is_cut_off ? action.left : action.right).push_back({number});
    }
    if (!action.left.empty() && !action.right.empty()) inject(std::move(action));
  }

  /// Checks the founders of a restore that has just begun, and may crash one or the controller.
  void review_founders(const cluster::Layout& layout) {
    Boxes founders;
    for (const auto& [id, plan] : layout.groups) {
      if (!plan.restored) continue;
      const cluster::BoxNumber founder = plan.founders.begin()->first;
      founders.insert(founder);
      if (layout.level >= agent::kSpreadRestoreLevel && !detoured_tokens_.contains(layout.token) &&
          std::ranges::count(plan.boxes, founder) == 0)
        run_.fail(layout.group_name(id) + " is restored on a box that is not among its own");
    }
    if (founders.empty()) return;
    const bool has_crashed = may_crash_one_of(founders);
    may_crash_one_of(layout.groups.at(layout.controller()).hosts());
    if (founders.size() == 1) return;
    ++run_.coverage.states["restore with several founders"];
    if (has_crashed) ++run_.coverage.states["one of several founders crashed"];
  }

  bool may_crash_one_of(const Boxes& boxes) {
    if (boxes.empty() || !one_in(kFounderCrashOdds)) return false;
    sim::Action action;
    action.verb = one_in(2) ? sim::Verb::Crash : sim::Verb::PowerCut;
    action.left = {
        {*std::next(boxes.begin(), static_cast<std::ptrdiff_t>(run_.random(boxes.size())))}};
    return inject(std::move(action));
  }

  /// So that its log falls behind the layout.
  void slow_down(const cluster::GroupPlan& group) {
    sim::Action action;
    action.verb = sim::Verb::DiskSlow;
    action.amount = static_cast<std::int64_t>(100 + run_.random(900));
    for (const cluster::BoxNumber box : majority_of(group)) {
      action.left = {{box}};
      inject(action);
    }
  }

  bool inject(sim::Action action) {
    action.lasting = std::chrono::milliseconds(1000 + run_.random(9000));
    if (!may_inject(action.verb) || action.lasting >= time_for_faults()) return false;
    run_.world().inject(std::move(action));
    return true;
  }

  Boxes majority_of(const cluster::GroupPlan& group) {
    Boxes boxes = group.hosts();
    for (const std::size_t majority = boxes.size() / 2 + 1; boxes.size() > majority;)
      boxes.erase(std::next(boxes.begin(), static_cast<std::ptrdiff_t>(run_.random(boxes.size()))));
    return boxes;
  }

  /// Of the first shard; empty if the store is not deployed.
  Boxes majority_of(const std::string& store) {
    const cluster::Layout& layout = run_.groups.layout();
    const cluster::GroupId group = layout.owner(store, {}).group;
    return group == 0 ? Boxes() : majority_of(layout.groups.at(group));
  }

  void apply(const cluster::Spec& target) {
    Boxes removed;
    for (const auto& [name, number] : run_.groups.layout().spec.boxes)
      if (!target.boxes.contains(name)) removed.insert(number);
    start("apply", removed, [this, &target](CommandProcess& process) {
      process.on_send = [this](const app::rpc::Command& command) {
        if (const auto* sent = std::get_if<app::rpc::Apply>(&command))
          apply_tokens_.insert(sent->token);
      };
      app::find_grid(process.session, [this, &process, &target](const app::Survey& survey) {
        const bool rebalance = run_.scenario.randomize && run_.seed % 3 != 0 &&
                               survey.layout.level >= agent::kPlacementLevel;
        const auto end = [&process](const app::Survey&) { process.has_ended = true; };
        switch (app::start_of_apply(survey, target)) {
          case app::ApplyStart::Follow:
            return app::follow_change(process.session, survey.layout, end);
          case app::ApplyStart::Rebuild:
            return app::abort_change(process.session, survey.layout, end);
          case app::ApplyStart::Plan:
            app::refuse_on(app::apply_objections(
                survey, cluster::plan_change(survey.layout, target, rebalance), true));
            return app::apply_file(process.session, survey.layout, target, true, end, rebalance);
        }
      });
    });
  }

  void raise_capacity(const std::string& agent, std::size_t bytes) {
    using entities::Limits;
    const auto lacks_room = [agent, bytes](const cluster::Layout& layout) {
      return !layout.change && layout.spec.agents.contains(agent) &&
             Limits(layout.spec.agents.at(agent).attributes).capacity < bytes;
    };
    if (!lacks_room(run_.groups.layout())) return;
    start("apply", {}, [=, this](CommandProcess& process) {
      app::find_grid(process.session, [=, this, &process](const app::Survey& survey) {
        process.has_ended = !lacks_room(survey.layout);
        if (process.has_ended) return;
        cluster::Spec target = survey.layout.spec;
        target.agents.at(agent).attributes.set(Limits::kCapacity, static_cast<std::int64_t>(bytes));
        app::apply_file(process.session, survey.layout, target, false,
                        [this, &process](const app::Survey&) {
                          ++run_.coverage.states["capacity raised"];
                          process.has_ended = true;
                        });
      });
    });
  }

  void upgrade() {
    start("upgrade", {}, [](CommandProcess& process) {
      app::find_grid(process.session, [&process](const app::Survey& survey) {
        const auto end = [&process](const app::Survey&) { process.has_ended = true; };
        const auto level = app::upgrade_target(survey);
        level ? app::raise_level(process.session, survey.layout, *level, end) : end(survey);
      });
    });
  }

  void resume(const std::string& agent) {
    start("resume", {}, [this, agent](CommandProcess& process) {
      process.on_send = [this, agent](const app::rpc::Command& command) {
        if (std::holds_alternative<app::rpc::Resume>(command)) entities_.resuming(agent);
      };
      app::find_grid(process.session, [this, &process, agent](const app::Survey& survey) {
        app::resume_agent(process.session, survey.layout, agent, [this, &process](const auto&) {
          ++run_.coverage.states["application resumed"];
          run_.world().note_progress();
          process.has_ended = true;
        });
      });
    });
  }

  void choose_droppable(const std::string& store) {
    const auto invariants = run_.invariants_of(run_.id_of(store));
    const auto* observer = dynamic_cast<const entities::Observer*>(invariants.get());
    if (observer && !observer->droppable_methods().empty() && one_in(2))
      droppable_[store] = observer->droppable_methods();
  }

  /// Unlike `ovid entities`, it lets the deliveries go on, so that they race with the drop. For a
  /// method that starts workflows, it terminates the open ones or forgets the finished ones.
  void drop(const std::string& agent) {
    using entities::Visit;
    const std::vector<std::string>& methods = droppable_.at(agent);
    Visit request{.subject = one_in(3) ? Visit::Subject::Timers : Visit::Subject::Messages,
                  .action = Visit::Action::Drop,
                  .method = methods[run_.random(methods.size())],
                  .reason = "refused by an operator"};
    const entities::Schema& schema = run_.kind_of(run_.id_of(agent)).application->schema();
    for (const entities::Schema::Type& type : schema.types) {
      const entities::Schema::Method* const method = type.method_named(request.method);
      if (!method || !method->starts_workflow) continue;
      const bool terminates = one_in(5);
      return visit(agent, {.action = terminates ? Visit::Action::Refuse : Visit::Action::Forget,
                           .type = type.name,
                           .reason = request.reason,
                           .only_open = terminates,
                           .only_finished = !terminates});
    }
    if (schema.stored_task(request.method)) {
      request.subject = Visit::Subject::Tasks;
      if (one_in(2)) request.action = Visit::Action::Refuse;
    }
    visit(agent, request);
  }

  void visit(const std::string& agent, const entities::Visit& request) {
    const auto& boxes = run_.scenario.boxes;
    const std::string box =
        std::next(boxes.begin(), static_cast<std::ptrdiff_t>(run_.random(boxes.size())))->first;
    start("entities", {},
          [=](CommandProcess& process) { visit_from(process, box, agent, request); });
  }

  static void visit_from(CommandProcess& process, const std::string& box, const std::string& agent,
                         const entities::Visit& visit) {
    const auto on_response = [=, &process](const app::rpc::Response<app::rpc::Call>& response) {
      const auto reply = response.reply && response.reply->outcome == cluster::Outcome::Replied
                             ? entities::parse_reply(response.reply->text)
                             : std::nullopt;
      const auto page = reply ? cluster::decode<entities::Page>(reply->text) : std::nullopt;
      process.has_ended = !page || !page->partition;
      if (!page || !page->partition) return;
      entities::Visit next = visit;
      next.partition = *page->partition;
      next.from = page->from;
      visit_from(process, box, agent, next);
    };
    process.session.ask(
        box, app::rpc::Call{agent, entities::text_of(entities::Request(visit)), kDropTimeoutMs},
        on_response, std::chrono::milliseconds(2 * kDropTimeoutMs));
  }

  void abort(const cluster::Layout& running) {
    start("apply --abort", {}, [this, running](CommandProcess& process) {
      ++run_.coverage.states["abort requested"];
      app::abort_change(process.session, running,
                        [&process](const app::Survey&) { process.has_ended = true; });
    });
  }

  void back_up(const std::string& store) {
    start("backup", {}, [this, store](CommandProcess& process) {
      const auto chunks = std::make_shared<std::vector<std::string>>();
      const auto commit = [this, &process, store, chunks, began = checker_.moment(),
                           began_at = run_.world().now()](const app::BackupSummary&) {
        process.has_ended = true;
        app::ImageAssembler file;
        if (!std::ranges::all_of(*chunks, [&](const auto& chunk) { return file.add(chunk); }) ||
            !app::partition_all_slots(file.images()))
          return run_.fail("a backup of " + store + " reports success, but is incomplete");
        ++run_.coverage.states["backup completed"];
        if (run_.groups.layout().move) ++run_.coverage.states["backup during a resharding"];
        checker_.backed_up(store, file.images(), began);
        entities_.backed_up(store, file.images(), began_at);
        backups_[store] = file.images();
      };
      app::back_up(process.session, store,
                   {[chunks](const cluster::Spec&) { chunks->clear(); },
                    [chunks](std::string_view chunk) { chunks->emplace_back(chunk); }, commit});
    });
  }

  /// Returns the latest backup, or else that of an empty store with any number of shards.
  app::RestoredAgent backup_of(const std::string& store) {
    const auto& agents = run_.groups.layout().spec.agents;
    const bool is_sharded = agents.contains(store) && agents.at(store).shards > 1;
    const int slots = agent::kHashSlots >> (is_sharded ? run_.random(3) : 0);
    BackupChecker::Images images;
    for (int first = 0; first < agent::kHashSlots; first += slots)
      images.push_back({{agent::SlotRange{static_cast<std::uint16_t>(first),
                                          static_cast<std::uint16_t>(first + slots)}}});
    if (backups_.contains(store)) images = backups_.at(store);
    return {store, run_.grid.agents.at(run_.id_of(store)).type, std::move(images)};
  }

  /// Half of the restores include all other stores.
  void restore(const std::string& store, bool delete_data) {
    start("restore", majority_of(store), [this, store, delete_data](CommandProcess& process) {
      app::RestoreOrder order{{backup_of(store)}, delete_data, std::size_t{128} << run_.random(6)};
      if (stores_.size() > 1 && one_in(2))
        for (const std::string& other : stores_)
          if (other != store) order.agents.push_back(backup_of(other));
      process.on_send = [this, order, &process](const app::rpc::Command& command) {
        // Held clients begin when it is too late for the command to see their writes.
        if (std::holds_alternative<app::rpc::Upload>(command)) run_.holds_clients = false;
        const auto* sent = std::get_if<app::rpc::Restore>(&command);
        if (!sent) return;
        if (process.has_missed_a_box) detoured_tokens_.insert(sent->transfer.command);
        Boxes founders;
        for (const auto& [agent, shards] : sent->shards)
          for (const cluster::RestoredShard& shard : shards) founders.insert(shard.founder);
        may_crash_one_of(founders);
        for (const app::RestoredAgent& each : order.agents) {
          run_.tell(&Plugin::restoring, each.agent, sent->transfer.command);
          checker_.restoring(sent->transfer.command, each.agent, each.images, order.delete_data);
        }
      };
      app::restore(process.session, order, [&process](bool) { process.has_ended = true; });
    });
  }

  /// Only in a settled grid whose data can all be restored, and of which one box survives.
  void lose_majority(const cluster::Layout& layout, const std::string& store) {
    const base::Duration downtime = std::chrono::milliseconds(100 + run_.random(2000));
    if (layout.spec.agents.size() > 1 || downtime >= time_for_faults() || run_.groups.unsettled() ||
        boxes_.network.carries_change() || commands_.contains("apply") ||
        commands_.contains("restore") || commands_.contains("upgrade"))
      return;
    const Boxes boxes = majority_of(store);
    const auto survives = [&](const auto& box) {
      return !boxes.contains(box.second) && specs_.front().boxes.contains(box.first);
    };
    const auto is_intact = [&](const auto& box) { return run_.groups.has_joined(box.second); };
    if (std::ranges::none_of(layout.spec.boxes, survives) ||
        !std::ranges::all_of(layout.spec.boxes, is_intact))
      return;
    loses_majority_ = false;
    checker_.lost(store);
    run_.tell(&Plugin::lost_majority, store);
    for (const cluster::BoxNumber box : boxes) boxes_.wipe(box, downtime);
  }

  ServiceRun& run_;
  const std::vector<cluster::Spec>& specs_;
  BoxServices& boxes_;
  Upgrades& upgrades_;
  EntityChecker& entities_;
  BackupChecker checker_;
  std::vector<std::string> stores_;  // those whose history is checked, and applications
  bool may_restore_ = false;
  // What this seed draws:
  bool backs_up_ = false;
  bool restores_ = false;
  bool loses_majority_ = false;
  std::map<std::string, std::vector<std::string>> droppable_;  // the methods, by application

  std::map<std::string, std::unique_ptr<CommandProcess>> commands_;  // by name
  std::string last_error_;
  std::map<std::string, BackupChecker::Images> backups_;  // the latest of each store
  bool has_tried_restore_ = false;                        // while clients were held
  base::Time next_draw_{};
  std::uint64_t changes_left_ = 0;
  std::size_t next_spec_ = 0;
  base::Time change_due_{};
  std::set<std::uint64_t> apply_tokens_;  // of all attempts at a change
  std::uint64_t begun_token_ = 0;
  std::uint64_t reviewed_token_ = 0;
  std::set<std::uint64_t> detoured_tokens_;  // of restores that may have avoided some founders
};

}  // namespace

std::unique_ptr<Plugin> make_operator(ServiceRun& run) {
  return std::make_unique<Operator>(run);
}

}  // namespace ovid::service_sim

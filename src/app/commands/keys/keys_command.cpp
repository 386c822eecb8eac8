#include "app/commands/keys/keys_command.hpp"

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <filesystem>
#include <set>
#include <utility>
#include <vector>

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/file.h>
#include <sys/stat.h>

#include "app/commands/keys/toml_editor.hpp"
#include "core/base/shown.hpp"
#include "core/wire/hello.hpp"
#include "platform/cli/results.hpp"
#include "platform/os/files.hpp"
#include "platform/os/invocation.hpp"
#include "platform/zeromq/curve.hpp"
#include "platform/zeromq/loop.hpp"
#include "runtime/server/options/configuration_file.hpp"
#include "runtime/server/security/certificate.hpp"
#include "runtime/server/security/credentials.hpp"
#include "runtime/server/security/gateway_files.hpp"

namespace ovid::app {
namespace {

namespace fs = std::filesystem;

/// Secrets are written before the service file names them and deleted afterwards, so an interrupted
/// run loses no key.
class KeyGenerator {
 public:
  KeyGenerator(const KeysOptions& options, config::Configuration grid)
      : options_(options),
        grid_(std::move(grid)),
        text_(grid_.text),
        directory_(options.directory.empty() ? key_directory(grid_, options.file)
                                             : options.directory) {}

  /// For `ovid node` and JSON configurations, whose members are defined by the certificates alone.
  void run_for_nodes() {
    if (!options_.observer_name.empty()) throw base::CannotStart("--observer needs a service file");
    check_names();
    const disk::Descriptor lock = lock_directory();
    for (const config::Box& box : grid_.boxes) {
      const std::string stem = box_stem(directory_, box.name);
      create_missing(stem);
      rotate(box, {stored_key(stem)}, !stored_key(stem + kPreviousSuffix).empty());
    }
    create_missing(directory_ + "/" + operator_stem());
    finish("restart the other boxes with the new *.key files");
  }

  void run_for_service() {
    check_names();
    const disk::Descriptor lock = lock_directory();
    for (const config::Box& box : grid_.boxes) update_box(box);
    if (grid_.operator_keys.empty() || !options_.operator_name.empty())
      authorize({"name"}, "operators", grid_.operator_keys, operator_stem(),
                !options_.operator_name.empty());
    // Not by default later, when the file may be for boxes of a release that has no observers.
    if (const std::string& name = options_.observer_name;
        !name.empty() || (!had_keys() && grid_.observer_keys.empty()))
      authorize({"name"}, "observers", grid_.observer_keys,
                "observer" + (name.empty() ? "" : "-" + name), !name.empty());
    for (const config::Gateway& gateway : grid_.gateways) update_gateway(gateway);
    save();
    finish("apply the file");
  }

 private:
  /// `announce_key` is how the other boxes learn of a rotated key.
  void finish(const char* announce_key) {
    if (!options_.retire.empty()) delete_previous(box_stem(directory_, options_.retire));
    if (report_absent_secrets() == 0 && !changed_) print_result("no keys are missing\n");
    if (!options_.rotate.empty())
      print_result(fmt::format("next: {}, restart box {} with its new key, then use --retire {}\n",
                               announce_key, options_.rotate, options_.rotate));
  }

  std::string operator_stem() const {
    return "operator" + (options_.operator_name.empty() ? "" : "-" + options_.operator_name);
  }

  bool had_keys() const {
    return std::ranges::any_of(grid_.boxes,
                               [](const config::Box& box) { return !box.keys.empty(); });
  }

  void report(const char* action, const std::string& path) {
    changed_ = true;
    print_result(fmt::format("{} {}\n", action, base::on_one_line(path)));
  }

  static void warn(const std::string& text) {
    print_error(fmt::format("warning: {}\n", base::on_one_line(text)));
  }

  /// Not an error: a secret may have been moved to the host that uses it.
  int report_absent_secrets() const {
    int count = 0;
    const auto absent = [&](const std::string& what, const std::string& options) {
      ++count;
      warn(fmt::format("{}; if it is lost, replace it with `{} keys {}{} {}`", what, own_program(),
                       options_.file.empty() ? fmt::format("--nodes {}", options_.nodes)
                                             : shell_word(options_.file),
                       options_.directory.empty() ? "" : " --dir " + shell_word(directory_),
                       options));
    };
    for (const config::Box& box : grid_.boxes)
      if (const std::string path = box_stem(directory_, box.name) + kSecretSuffix; !may_exist(path))
        absent(path + " is absent", "--rotate " + box.name);
    const std::set<std::string> present = keys_with_secrets();
    const auto check = [&](const std::vector<std::string>& keys, const char* role,
                           const std::string& options) {
      for (const std::string& key : keys)
        if (!present.contains(key))
          absent(fmt::format("the secret of {} key {} is not in {}", role, key, directory_),
                 options);
    };
    check(grid_.operator_keys, "operator", "--operator NAME");
    check(grid_.observer_keys, "observer", "--observer NAME");
    for (const config::Gateway& gateway : grid_.gateways) {
      check(gateway.keys, "client", fmt::format("--gateway {} --client NAME", gateway.name));
      if (!gateway.server_key.empty() && !(options_.server_key && gateway.name == options_.gateway))
        check({gateway.server_key}, "server", "--gateway " + gateway.name + " --server-key");
      for (const std::string& path : absent_passwords(gateway))
        absent(path + " is absent", "--gateway " + gateway.name);
    }
    return count;
  }

  std::set<std::string> keys_with_secrets() const {
    std::set<std::string> keys;
    for (const auto& entry : fs::directory_iterator(directory_)) {
      if (entry.path().extension() != kSecretSuffix) continue;
      try {
        keys.insert(read_key_pair(entry.path()).public_key);
      } catch (const base::CannotStart& error) {
        warn(error.what());
      }
    }
    return keys;
  }

  std::set<std::string> absent_passwords(const config::Gateway& gateway) const {
    std::set<std::string> paths;
    for (const std::string& file : password_files(gateway))
      if (const std::string path = fs::path(options_.file).parent_path() / file; !may_exist(path))
        paths.insert(path);
    return paths;
  }

  void check_names() const {
    for (const std::string& box : {options_.rotate, options_.retire})
      if (!box.empty() && std::ranges::count(grid_.boxes, box, &config::Box::name) == 0)
        throw base::CannotStart("unknown box " + box);
    if (options_.gateway.empty()) return;
    const auto gateway =
        std::ranges::find(grid_.gateways, options_.gateway, &config::Gateway::name);
    if (gateway == grid_.gateways.end())
      throw base::CannotStart("unknown gateway " + options_.gateway);
    if (gateway->protocol == "zmq") return;
    if (!options_.client.empty())
      throw base::CannotStart(
          fmt::format("--client needs a zmq gateway; {}", gateway->protocol == "http"
                                                              ? "an http gateway has one token"
                                                              : "a resp gateway has one password"));
    if (options_.server_key) throw base::CannotStart("--server-key needs a zmq gateway");
  }

  disk::Descriptor lock_directory() const {
    const bool created = mkdir(directory_.c_str(), S_IRWXU) == 0;
    disk::Descriptor lock(
        created || errno == EEXIST ? open(directory_.c_str(), O_DIRECTORY | O_CLOEXEC) : -1);
    if (!lock)
      throw base::CannotStart(
          fmt::format("cannot use the directory {}: {}", directory_, std::strerror(errno)));
    if (flock(lock.number(), LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK)
      throw base::CannotStart("another `ovid keys` is using " + directory_);
    if (created || (options_.directory.empty() && fs::is_empty(directory_)))
      fchmod(lock.number(), S_IRWXU);  // an empty one is a leftover
    keep_out_of_git(created || (fs::path(directory_) / "").parent_path().extension() == ".keys");
    sync_parent(directory_);
    return lock;
  }

  /// A directory that the user has made and named otherwise may have other files, which belong in
  /// git.
  void keep_out_of_git(bool has_only_keys) const {
    const std::string path = directory_ + "/.gitignore";
    if (may_exist(path)) return;
    try {
      replace_with_mode(path, has_only_keys ? "*\n" : "*.key_secret\n*.password\n*.token\n",
                        kOwnerOnly);
    } catch (const base::CannotStart& error) {
      warn(error.what());  // A run that changes no key also works in a read-only directory.
    }
  }

  /// Empty if there is no certificate. The secret one may have been moved to its host.
  static std::string stored_key(const std::string& stem) {
    if (may_exist(stem + kSecretSuffix)) return read_key_pair(stem + kSecretSuffix).public_key;
    return may_exist(stem + kPublicSuffix) ? read_public_key(stem + kPublicSuffix) : "";
  }

  /// For a secret that is already there when the service file first names it.
  static void make_private(const std::string& path) {
    if (chmod(path.c_str(), S_IRUSR | S_IWUSR) != 0 && errno != ENOENT)
      warn(fmt::format("cannot make {} private: {}", path, std::strerror(errno)));
  }

  /// False if the certificates were there.
  bool create_missing(const std::string& stem) {
    const bool is_new = stored_key(stem).empty();
    if (!is_new && may_exist(stem + kPublicSuffix)) return false;
    write_certificates(stem,
                       is_new ? net::generate_key_pair() : read_key_pair(stem + kSecretSuffix));
    report("created", stem + (is_new ? kSecretSuffix : kPublicSuffix));
    return true;
  }

  std::string ensure_key(const std::string& stem) {
    if (!create_missing(stem)) {
      make_private(stem + kSecretSuffix);
      report("reused", stem + kPublicSuffix);
    }
    return stored_key(stem);
  }

  /// The keys of the box after --rotate or --retire.
  std::vector<std::string> rotate(const config::Box& box, std::vector<std::string> keys,
                                  bool rotating) {
    const std::string stem = box_stem(directory_, box.name);
    if (box.name == options_.rotate) {
      if (rotating)
        throw base::CannotStart(
            fmt::format("box {0} already has two keys; use --retire {0} first", box.name));
      if (stored_key(stem) == keys.front())
        for (const char* suffix : {kPublicSuffix, kSecretSuffix})
          if (may_exist(stem + suffix)) fs::rename(stem + suffix, stem + kPreviousSuffix + suffix);
      keys.push_back(ensure_key(stem));
    } else if (box.name == options_.retire) {
      if (!rotating) throw base::CannotStart(fmt::format("box {} has only one key", box.name));
      keys = {stored_key(stem) == keys.front() ? keys.front() : keys.back()};
    }
    return keys;
  }

  void update_box(const config::Box& box) {
    std::vector<std::string> keys = box.keys;
    if (keys.empty()) keys = {ensure_key(box_stem(directory_, box.name))};
    keys = rotate(box, keys, keys.size() > 1);
    if (keys == box.keys) return;
    const TomlPath sibling{"boxes", box.name, "address"};
    extend_toml_array(text_, sibling, "key", keys);
    if (keys.size() == 1) reduce_toml_array(text_, sibling, "key", keys.front());
  }

  void delete_previous(const std::string& stem) {
    for (const char* suffix : {kSecretSuffix, kPublicSuffix})
      if (const std::string path = stem + kPreviousSuffix + suffix; fs::remove(path))
        report("deleted", path);
  }

  void authorize(const TomlPath& sibling, const std::string& list, std::vector<std::string> keys,
                 const std::string& name, bool named_by_user) {
    const std::string stem = directory_ + "/" + name;
    const std::string stored = stored_key(stem);
    if (had_keys() && !stored.empty() && std::ranges::count(keys, stored) == 0) {
      const std::string problem =
          fmt::format("{}.key is not listed in `{}` and may have been revoked", stem, list);
      if (!named_by_user)
        throw base::CannotStart(
            problem + "; delete it and its .key_secret to get a new key, or list it again");
      warn(problem + "; authorizing it again");
    }
    keys.push_back(ensure_key(stem));
    if (std::ranges::count(keys, keys.back()) == 1) extend_toml_array(text_, sibling, list, keys);
  }

  /// Replaces one whose secret is gone.
  void add_server_key(const TomlPath& sibling, const config::Gateway& gateway) {
    const std::string stem = gateway_stem(directory_, gateway.name);
    if (!may_exist(stem + kSecretSuffix)) fs::remove(stem + kPublicSuffix);
    const std::string key = ensure_key(stem);
    if (key == gateway.server_key) return;
    set_toml_value(text_, sibling, "server_key", toml_string(key));
    if (!gateway.keys.empty())
      warn(
          fmt::format("once the file is applied, clients of gateway {} need the server key in {}{}",
                      gateway.name, stem, kPublicSuffix));
  }

  void update_gateway(const config::Gateway& gateway) {
    const TomlPath sibling{"gateways", gateway.name, "to"};
    const bool chosen = gateway.name == options_.gateway;
    const bool needed = chosen || is_exposed(gateway);
    if (gateway.protocol == "zmq") {
      const bool is_first = needed && gateway.keys.empty();
      if (is_first || (chosen && (!options_.server_key || !options_.client.empty())))
        authorize(sibling, "keys", gateway.keys,
                  "client-" + gateway.name +
                      (chosen && !options_.client.empty() ? "." + options_.client : ""),
                  chosen && !options_.client.empty());
      // Clients that already have keys know the key of a box as the server key.
      if ((chosen && options_.server_key) || (is_first && gateway.server_key.empty()))
        add_server_key(sibling, gateway);
      return;
    }
    if (chosen)
      for (const std::string& path : absent_passwords(gateway)) provide_password(path);
    if (!gateway.password_file.empty() || !needed) return;
    const std::string path = fmt::format("{}/{}.{}", directory_, gateway.name,
                                         gateway.protocol == "http" ? "token" : "password");
    provide_password(path);
    const fs::path relative = fs::relative(path, fs::absolute(options_.file).parent_path());
    set_toml_value(text_, sibling, "password_file", toml_string(relative));
    if (*relative.begin() == "..")
      warn(path +
           " is outside the directory of the service file; for `ovid deploy`, move or link it "
           "there and update password_file");
  }

  void provide_password(const std::string& path) {
    const bool exists = may_exist(path);
    if (net::SystemRandom random; !exists)
      replace_with_mode(path, fmt::format("{:016x}{:016x}\n", random.next(), random.next()),
                        kOwnerOnly);
    if (exists) make_private(path);
    report(exists ? "reused" : "created", path);
  }

  void save() {
    if (grid_.security != "curve") set_toml_value(text_, {"name"}, "security", "\"curve\"");
    if (text_ == grid_.text) return;
    const ParsedFile edited = parse_service(text_);
    if (const auto* errors = std::get_if<std::vector<config::Mistake>>(&edited))
      throw base::CannotStart("the file is unchanged, because it would become invalid: " +
                              config::text_of(errors->front(), options_.file));
    const fs::path target = fs::canonical(options_.file);
    replace_with_mode(target, text_, fs::status(target).permissions());
    report("updated", options_.file);
    if (grid_.security == "none")
      warn(R"(changed security = "none" to "curve"; restart all running boxes with this file)");
  }

  const KeysOptions& options_;
  const config::Configuration grid_;
  std::string text_;  // of a service file, as edited so far
  const std::string directory_;
  bool changed_ = false;
};

}  // namespace

void declare_keys(CLI::App& command, KeysOptions& options) {
  add_text(command, "file", "FILE", options.file,
           "service file, which gets the public keys, or JSON configuration");
  add(command, "--nodes", "N", take_integer(options.nodes, 1, base::kNodesMax),
      "instead of FILE: create keys for N nodes of `ovid node --key DIR`");
  add_text(command, "--dir", "DIR", options.directory,
           "key directory; default: NAME.keys next to FILE");
  add_text(command, "--rotate", "BOX", options.rotate, "give a box a second key");
  add_text(command, "--retire", "BOX", options.retire, "remove the older key of a box");
  add_text(command, "--operator", "NAME", options.operator_name, "add an operator key");
  add_text(command, "--observer", "NAME", options.observer_name,
           "add a key that can only read the status and the metrics");
  add_text(command, "--gateway", "NAME", options.gateway, "protect this gateway even on loopback");
  add_text(command, "--client", "NAME", options.client, "add a client key to that zmq gateway");
  add_flag(command, "--server-key", options.server_key,
           "give that zmq gateway one server key for all boxes");
}

std::variant<KeysOptions, std::string> keys_options_of(const KeysOptions& options) {
  if (options.file.empty() == (options.nodes == 0)) return "either FILE or --nodes is required";
  if (options.file.empty() && options.directory.empty()) return "--nodes needs --dir";
  if (!options.client.empty() && options.gateway.empty()) return "--client needs --gateway";
  if (options.server_key && options.gateway.empty()) return "--server-key needs --gateway";
  if (!options.rotate.empty() && !options.retire.empty())
    return "--rotate and --retire are mutually exclusive";
  for (const std::string& name : {options.operator_name, options.observer_name, options.client})
    if (!wire::is_grid_name(name))
      return fmt::format("name {} is not 1 to {} characters from A-Z a-z 0-9 . _ -", name,
                         wire::kGridNameBytesMax);
  return options;
}

int run_keys(const KeysOptions& options) {
  config::Configuration grid;
  for (int id = 0; id < options.nodes; ++id) grid.boxes.push_back({std::to_string(id), ""});
  if (!options.file.empty()) {
    auto file = read_addresses(options.file, options.kinds);
    if (const auto* unusable = std::get_if<Unusable>(&file)) return unusable->exit_status;
    if (!fs::is_regular_file(options.file))
      throw base::CannotStart(options.file + " is not a regular file");
    grid = std::get<config::Configuration>(std::move(file));
  }
  KeyGenerator generator(options, grid);
  if (grid.is_service())
    generator.run_for_service();
  else
    generator.run_for_nodes();
  return 0;
}

}  // namespace ovid::app

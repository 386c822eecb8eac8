#include "app/commands/deploy/kubernetes_code.hpp"

#include <set>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "app/commands/deploy/kubernetes_yaml.hpp"
#include "core/base/cannot_start.hpp"
#include "core/base/text_hash.hpp"
#include "platform/os/releases.hpp"
#include "runtime/server/security/password_file.hpp"

namespace ovid::app {
namespace {

// The code also stays in /etc/ovid, because programs may name its files by absolute paths.
// The arguments may be stale, since a client-side apply after a server-side one removes no field.
constexpr const char* kCodeContainer = R"(
      # Whenever a Secret or the service file changes, the kubelet moves all files of /etc/ovid to
      # another directory. So the box runs a copy of the code, with links to the other files.
      initContainers:
        - name: code
          image: {image}
          imagePullPolicy: IfNotPresent
          workingDir: /etc/ovid
          command:
            - sh
            - -ec
            - |
              for each; do [ ! -e "$each" ] || cp -RLf -- "$each" {release}; done
              for each in * .[!.]*; do
                [ ! -e "$each" ] || [ "$each" = {releases} ] || [ -e "{release}/$each" ] ||
                  ln -s "../../$each" {release}
              done
            - sh
          args: [{names}]
          resources:
            requests: {{cpu: 50m, memory: 64Mi}}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {{drop: [ALL]}}
          volumeMounts:
            - {{name: config, mountPath: /etc/ovid, readOnly: true}}
            - {{name: code, mountPath: /etc/ovid/{release}}})";

constexpr const char* kCodeMount = R"(
            - {{name: code, mountPath: /etc/ovid/{}, readOnly: true}})";

constexpr const char* kCodeVolume = R"(
        - {name: code, emptyDir: {}})";

constexpr const char* kCodeSource = R"(
              - configMap:
                  name: "{}-{}"
                  items:)";

struct CodeMap {
  std::string object;
  std::string volume_source;
};

/// The name of the ConfigMap depends on its contents, so a pod keeps its code until it is deleted.
/// That includes their encoding, which cannot change in an immutable object.
CodeMap code_map(const Deployment& deployment, const DeployedFiles& code) {
  const config::Configuration& service = deployment.service;
  DeployedFiles entries;
  std::string items;
  for (const auto& [path, contents] : code) {
    const std::string key = flat_file_name(path);
    const auto quoted = yaml_string(path);
    if (!quoted || key.size() > kEntryNameBytesMax || key.starts_with(".."))
      throw base::CannotStart(
          fmt::format("a ConfigMap cannot hold a file with the path {}; rename it", path));
    entries[key] = contents;
    items += fmt::format("\n                    - {{key: \"{}\", path: {}{}}}", key, *quoted,
                         deployment.executables.contains(path) ? ", mode: 0550" : "");
  }
  const std::string fields = data_fields(entries, "data", "binaryData");
  const std::string part = fmt::format("code-{:016x}", base::text_hash(fields));
  return {object_header(service, "v1", "ConfigMap", part) + "immutable: true\n" + fields,
          fmt::format(kCodeSource, service.name, part) + items};
}

/// Divides the code so that each ConfigMap fits its annotation, unless a single file is too large.
std::vector<DeployedFiles> code_parts(const DeployedFiles& code) {
  std::vector<DeployedFiles> parts;
  std::size_t size = 0;
  for (const auto& file : code) {
    const std::size_t added =
        annotation_bytes(data_entry(flat_file_name(file.first), file.second).line);
    size += added;
    if (parts.empty() || size > kAnnotatedEntriesBytesMax) {
      parts.emplace_back();
      size = added;
    }
    parts.back().insert(file);
  }
  return parts;
}

/// Returns the arguments of the init container. code_map() must have accepted the paths.
std::string copied_names(const DeployedFiles& code) {
  std::set<std::string> names;
  for (const auto& [path, contents] : code) {
    std::string name;  // The kubelet expands $(NAME) in arguments, and reads $$ as $.
    for (const char c : path.substr(0, path.find('/'))) name.append(c == '$' ? 2 : 1, c);
    names.insert(yaml_string(name).value());
  }
  return fmt::to_string(fmt::join(names, ", "));
}

}  // namespace

bool fits_config_maps(const DeployedFiles& code) {
  std::size_t size = 0;
  std::size_t names = 0;
  for (const auto& file : code) {
    size += 2 * file.first.size() + file.second.size();
    names += file.first.size();
  }
  return size <= kPodCodeBytesMax && names <= kPodPathBytesMax;
}

PackedCode pack_code(const Deployment& deployment, const std::string& image) {
  PackedCode packed;
  if (deployment.code.empty()) return packed;
  for (const DeployedFiles& part : code_parts(deployment.code)) {
    const CodeMap one = code_map(deployment, part);
    packed.config_maps += one.object;
    packed.volumes += one.volume_source;
  }
  packed.volumes += kCodeVolume;
  const std::string release = fmt::format("{}/{}", kReleasesDirectory, kCurrentRelease);
  packed.mount = fmt::format(kCodeMount, release);
  packed.init_container = fmt::format(
      kCodeContainer, fmt::arg("image", image), fmt::arg("release", release),
      fmt::arg("releases", kReleasesDirectory), fmt::arg("names", copied_names(deployment.code)));
  return packed;
}

}  // namespace ovid::app

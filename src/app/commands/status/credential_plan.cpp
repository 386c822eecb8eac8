#include "app/commands/status/credential_plan.hpp"

#include <algorithm>
#include <chrono>
#include <tuple>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "core/base/cannot_start.hpp"
#include "core/base/error.hpp"
#include "runtime/gateways/tls.hpp"
#include "runtime/server/security/certificate.hpp"
#include "runtime/server/security/gateway_files.hpp"
#include "runtime/server/security/password_file.hpp"

namespace ovid::app {
namespace {

using gateways::Certificate;
using gateways::Certificates;
using gateways::Validity;
using CredentialFiles = std::map<std::string, std::string>;

/// Authorities backdate certificates, so dates of issue that are closer than this prove no order.
constexpr std::chrono::hours kBackdatingMax{1};

/// What a gateway would make of a set of files.
struct GatewayAccess {
  config::Gateway settings;
  std::map<std::string, std::string> tokens{};  // by path
  Certificates chain{};
  Certificates authorities{};
  std::string error{};    // The reason why the gateway would not open.
  std::string invalid{};  // The certificate that clients would reject now.

  bool is_usable() const { return error.empty() && invalid.empty(); }
  bool accepts(const std::string& token) const {
    return std::ranges::any_of(tokens, [&](const auto& each) { return each.second == token; });
  }
  const char* token_noun() const { return settings.protocol == "http" ? "token" : "password"; }
};

GatewayAccess access_with(const config::Gateway& gateway, const CredentialFiles& files,
                          Validity::Time now) {
  const auto pem = [&files](const std::string& path) {
    return path.empty() ? "" : key_text(files.at(path));
  };
  GatewayAccess access{.settings = gateway,
                       .chain = gateways::certificates_in(pem(gateway.tls_cert_file)),
                       .authorities = gateways::certificates_in(pem(gateway.tls_client_ca_file))};
  const auto attempt = [&access](const auto& step) {
    try {
      step();
    } catch (const base::CannotStart& error) {
      access.error = error.what();
    }
  };
  for (const std::string& path : password_files(gateway))
    attempt([&] { access.tokens.emplace(path, parse_password(files.at(path), path).forms[0]); });
  gateways::Tls tls;
  if (gateways::has_tls()) attempt([&] { tls = gateways::load_tls(gateway, "", pem, now); });
  for (const Validity& each : tls.periods)
    if (access.invalid.empty() && !each.includes(now)) access.invalid = each.warning(now);
  return access;
}

std::string certificate_summary(const Certificate& certificate) {
  return fmt::format(
      "{}, valid from {} to {}",
      certificate.is_self_signed() ? "self-signed" : "issued by " + certificate.issuer,
      gateways::utc_text(certificate.not_before), gateways::utc_text(certificate.not_after));
}

/// The date of issue decides, because a trial certificate often outlasts its replacement.
bool predates(const Certificate& one, const Certificate& other) {
  return std::tie(one.not_before, one.not_after) < std::tie(other.not_before, other.not_after);
}

/// A renewed authority with the same name and key admits the same clients.
bool has_authority(const Certificates& bundle, const Certificate& authority, Validity::Time now) {
  return std::ranges::any_of(bundle, [&](const Certificate& each) {
    return each.subject == authority.subject && each.public_key == authority.public_key &&
           each.not_before <= now && now <= each.not_after;
  });
}

/// Returns the first certificate of the chain, followed by the signer of each as far as the chain
/// has them, or up to a root. A client must trust the issuer of one of these.
Certificates signing_path(const Certificates& chain) {
  Certificates path;
  const auto is_next = [&path](const Certificate& each) {
    return !path.back().is_self_signed() && path.back().is_signed_by(each) &&
           std::ranges::count(path, each) == 0;
  };
  for (auto each = chain.begin(); each != chain.end(); each = std::ranges::find_if(chain, is_next))
    path.push_back(*each);
  return path;
}

/// How the issuers of two certificates compare, in the order of growing likeness.
enum class IssuerMatch { OtherName, OtherKey, UnknownKey, Same };

/// `known` has the certificates that may have signed them. Without the signer, only key identifiers
/// can tell. Clients also go by those, even if the keys are the same.
IssuerMatch issuer_match(const Certificate& one, const Certificate& other,
                         const Certificates& known) {
  if (one == other) return IssuerMatch::Same;
  if (one.issuer != other.issuer) return IssuerMatch::OtherName;
  const bool has_ids = !one.issuer_key_id.empty() && !other.issuer_key_id.empty();
  const bool has_serials = !one.issuer_serial.empty() && !other.issuer_serial.empty();
  if ((has_ids && one.issuer_key_id != other.issuer_key_id) ||
      (has_serials && one.issuer_serial != other.issuer_serial))
    return IssuerMatch::OtherKey;
  for (const Certificate& signer : known) {
    const bool signs_one = one.is_signed_by(signer);
    if (signs_one != other.is_signed_by(signer)) return IssuerMatch::OtherKey;
    if (signs_one) return IssuerMatch::Same;
  }
  return has_ids ? IssuerMatch::Same : IssuerMatch::UnknownKey;
}

/// Returns the best match between the issuers along the new chain and those of `wanted`, which is a
/// part of the old chain.
IssuerMatch best_issuer_match(const Certificates& wanted, Certificates before,
                              const Certificates& after) {
  Certificates known = std::move(before);
  known.insert(known.end(), after.begin(), after.end());
  IssuerMatch best = IssuerMatch::OtherName;
  for (const Certificate& next : signing_path(after))
    for (const Certificate& old : wanted) best = std::max(best, issuer_match(old, next, known));
  return best;
}

/// Dates do not tell whether a certificate of another authority is outdated. A self-signed one has
/// no authority, and its owner renews it with any key.
bool dates_decide(const Certificates& before, const Certificates& after) {
  return after.front().is_self_signed() ||
         best_issuer_match(signing_path(before), before, after) >= IssuerMatch::UnknownKey;
}

/// Returns why the clients of the old chain would reject the new one.
base::Error chain_lockout(const Certificates& before, const Certificates& after,
                          const std::string& host) {
  if (before.empty()) return {};
  const Certificate& old = before.front();
  const Certificate& next = after.front();
  const auto is_covered = [&next](const std::string& name) { return next.covers(name); };
  const auto was_covered = [&old](const std::string& name) { return old.covers(name); };
  if (old.covers(host) && !next.covers(host)) return base::Error("no longer names " + host);
  if (!old.names.empty() && std::ranges::none_of(old.names, is_covered) &&
      std::ranges::none_of(next.names, was_covered))
    return base::Error(fmt::format("no longer names {}", fmt::join(old.names, " or ")));
  // The owner of a self-signed certificate has to update the clients for any replacement.
  if (old.is_self_signed())
    return after.size() > 1 && !next.is_self_signed() && signing_path(after).size() == 1
               ? base::Error("is followed by no certificate of its issuer " + next.issuer)
               : base::Error();
  const Certificate top = signing_path(before).back();
  const std::string& root = top.issuer;
  const IssuerMatch match = best_issuer_match({top}, before, after);
  if (match == IssuerMatch::Same) return {};
  if (next.is_self_signed()) return base::Error("is self-signed, but clients trust " + root);
  if (match == IssuerMatch::OtherKey)
    return base::Error(
        fmt::format("has another root: its authority {} has another key or serial number", root));
  if (match == IssuerMatch::UnknownKey)
    return base::Error(fmt::format(
        "may have another root: without key identifiers, the file must end with the certificate "
        "of {}",
        root));
  return base::Error(
      fmt::format("lacks an intermediate or has another root: its chain ends at {} instead of {}",
                  signing_path(after).back().issuer, root));
}

/// Returns which credentials of all clients would be rejected.
base::Error client_lockout(const GatewayAccess& before, const GatewayAccess& after,
                           Validity::Time now) {
  const auto stays = [&after](const auto& token) { return after.accepts(token.second); };
  if (!before.tokens.empty() && !after.tokens.empty() && std::ranges::none_of(before.tokens, stays))
    return base::Error(fmt::format("none of the installed {}s stays valid", before.token_noun()));
  const auto was_trusted = [&](const Certificate& each) {
    return has_authority(before.authorities, each, now);
  };
  const auto stays_trusted = [&](const Certificate& each) {
    return was_trusted(each) && has_authority(after.authorities, each, now);
  };
  if (std::ranges::any_of(before.authorities, was_trusted) && !after.authorities.empty() &&
      std::ranges::none_of(before.authorities, stays_trusted))
    return base::Error("none of the installed client authorities stays valid");
  const std::vector<std::string>& keys = before.settings.keys;
  if (!keys.empty() && !after.settings.keys.empty() &&
      std::ranges::find_first_of(keys, after.settings.keys) == keys.end())
    return base::Error("none of the client keys stays valid");
  return {};
}

class CredentialPlanner {
 public:
  CredentialPlanner(const CredentialChange& change, const CredentialOptions& options,
                    Validity::Time now)
      : change_(change), options_(options), now_(now), files_(change.shipped.files) {
    files_.insert(change.installed.files.begin(), change.installed.files.end());
  }

  CredentialPlan plan() && {
    // Gateways may share files, so all files are chosen before any gateway is reviewed.
    if (options_.can_keep && !options_.allows_older)
      for (const config::Gateway& each : change_.shipped.gateways) keep_renewed(each);
    for (const config::Gateway& each : change_.shipped.gateways) review(each);
    return std::move(plan_);
  }

 private:
  void list(const std::string& text) { plan_.changes.push_back({gateway_, text}); }
  void refuse(const std::string& text) { plan_.refusals.push_back({gateway_, text}); }

  void lock_out(const std::string& why, const char* remedy) {
    if (options_.allows_lockout)
      list("clients may be locked out: " + why);
    else
      refuse(fmt::format("{}; {}, or pass --allow-lockout", why, remedy));
  }

  void refuse_older(const std::string& why) {
    if (!options_.allows_older)
      refuse(why + "; copy the installed files to the project, or pass --allow-older-certificates");
  }

  void keep_renewed(const config::Gateway& gateway) {
    gateway_ = gateway.name;
    config::Gateway server{};
    server.tls_cert_file = gateway.tls_cert_file;
    server.tls_key_file = gateway.tls_key_file;
    const GatewayAccess own = access_with(server, change_.installed.files, now_);
    const GatewayAccess shipped = access_with(server, change_.shipped.files, now_);
    if (own.chain.empty() || shipped.chain.empty() || own.chain == shipped.chain) return;
    if (own.chain.front().is_self_signed() && !shipped.chain.front().is_self_signed()) return;
    const bool has_expired = gateways::chain_validity({}, shipped.chain).not_after < now_;
    const bool is_outdated = predates(shipped.chain.front(), own.chain.front()) &&
                             dates_decide(own.chain, shipped.chain);
    if (!has_expired && !is_outdated) return;
    const std::string& host = change_.box.host;
    std::string fault = own.error.empty() ? own.invalid : own.error;
    if (shipped.is_usable() && shipped.chain.front().covers(host) &&
        !own.chain.front().covers(host))
      fault = "it no longer names " + host;
    if (!fault.empty()) return list("do not keep the installed certificate: " + fault);
    for (const std::string& path : {server.tls_cert_file, server.tls_key_file}) {
      plan_.kept.insert(path);
      files_[path] = change_.installed.files.at(path);
    }
    list(fmt::format(
        "keep the installed certificate in {} ({}), because that of the release {}",
        server.tls_cert_file, certificate_summary(own.chain.front()),
        has_expired ? "has expired" : "is older; --allow-older-certificates would install it"));
  }

  /// A gateway that was renamed has the clients of its port.
  config::Gateway predecessor_of(const config::Gateway& gateway) const {
    const std::vector<config::Gateway>& all = change_.installed.gateways;
    const auto port = [this](const config::Gateway& each) {
      return each.listen.at(change_.box.name).port;
    };
    auto found = std::ranges::find(all, gateway.name, &config::Gateway::name);
    if (found == all.end()) found = std::ranges::find(all, port(gateway), port);
    return found == all.end() ? config::Gateway{} : *found;
  }

  void review(const config::Gateway& gateway) {
    gateway_ = gateway.name;
    const GatewayAccess before =
        access_with(predecessor_of(gateway), change_.installed.files, now_);
    const GatewayAccess after = access_with(gateway, files_, now_);
    if (!after.error.empty()) return refuse(after.error);
    if (!after.invalid.empty() && after.invalid != before.invalid)
      return refuse(after.invalid + "; deploy a valid one");
    if (!after.invalid.empty() && !options_.accepts_problems)
      refuse(after.invalid + "; deploy a valid one, or pass --accept-problems");
    if (!gateways::has_tls()) review_unreadable(gateway);
    list_tokens(before, after);
    review_chain(before, after);
    review_authorities(before, after);
    if (const std::string& key = before.settings.server_key;
        !key.empty() && key != gateway.server_key)
      lock_out("its server key changes", "restore the installed one");
    if (const base::Error error = client_lockout(before, after, now_))
      lock_out(error.text(), "keep one beside the new one until the clients have switched");
    else
      review_transition(before);
  }

  /// Until the service file is applied, the old settings are in force with the new files.
  void review_transition(const GatewayAccess& before) {
    const GatewayAccess meanwhile = access_with(before.settings, files_, now_);
    const base::Error error = before.error.empty() && !meanwhile.error.empty()
                                  ? base::Error(meanwhile.error)
                                  : client_lockout(before, meanwhile, now_);
    if (error)
      lock_out("until the service file is applied, " + error.text(),
               "give the new files new names");
  }

  void review_unreadable(const config::Gateway& gateway) {
    for (const auto& [key, path] : files_of(gateway))
      if (const std::string& old = change_.installed.files.at(path);
          key != kPasswordFileKey && !old.empty() && old != files_.at(path))
        lock_out(path + " changes, and cannot be checked", "use an `ovid` with the feature `tls`");
  }

  void list_tokens(const GatewayAccess& before, const GatewayAccess& after) {
    for (const auto& [path, token] : before.tokens)
      if (!after.accepts(token))
        list(fmt::format("revoke the installed {} in {}", before.token_noun(), path));
    for (const auto& [path, token] : after.tokens)
      if (!before.accepts(token))
        list(fmt::format("accept the new {} in {}", after.token_noun(), path));
  }

  void review_chain(const GatewayAccess& before, const GatewayAccess& after) {
    if (after.chain.empty() || after.chain == before.chain) return;
    const Certificate& next = after.chain.front();
    const std::string subject = "the certificate in " + after.settings.tls_cert_file;
    list(fmt::format("install {} for {} ({})", subject, fmt::join(next.names, ", "),
                     certificate_summary(next)));
    const auto other = change_.elsewhere.find(after.settings.tls_cert_file);
    const Certificates expected = before.chain.empty() && other != change_.elsewhere.end()
                                      ? gateways::certificates_in(key_text(other->second))
                                      : before.chain;
    if (const base::Error error = chain_lockout(expected, after.chain, change_.box.host))
      lock_out(subject + " " + error.text(),
               predates(next, expected.front())
                   ? "correct it or copy the installed files to the project"
                   : "correct it");
    if (before.chain.empty()) return;
    const Certificate& old = before.chain.front();
    list(fmt::format("retire the certificate for {} ({}){}", fmt::join(old.names, ", "),
                     certificate_summary(old),
                     old.is_self_signed() ? "; clients must already trust the new one" : ""));
    if (gateways::chain_validity({}, before.chain).not_after < now_) return;
    if (!dates_decide(before.chain, after.chain)) return;
    if (predates(next, old))
      refuse_older(subject + " is older than the installed one");
    else if (next.issuer == old.issuer && next.not_before < old.not_before + kBackdatingMax &&
             next.not_after < old.not_after)
      refuse_older(subject + " expires before the installed one");
  }

  /// A host never keeps its own bundle, because the release may be meant to revoke an authority.
  void review_authorities(const GatewayAccess& before, const GatewayAccess& after) {
    const auto describe = [](const Certificate& each) {
      return fmt::format("the client authority {} ({})", each.subject, certificate_summary(each));
    };
    for (const Certificate& each : after.authorities)
      if (std::ranges::count(before.authorities, each) == 0) list("trust " + describe(each));
    for (const Certificate& old : before.authorities) {
      if (std::ranges::count(after.authorities, old) > 0) continue;
      list("stop trusting " + describe(old));
      const auto is_older = [&old](const Certificate& each) { return predates(each, old); };
      if (old.not_after >= now_ && !after.authorities.empty() &&
          std::ranges::all_of(after.authorities, is_older))
        refuse_older(fmt::format("{} has only older authorities than the installed {}",
                                 after.settings.tls_client_ca_file, old.subject));
    }
  }

  const CredentialChange& change_;
  const CredentialOptions options_;
  const Validity::Time now_;
  CredentialFiles files_;  // The host has these after the installation.
  std::string gateway_;    // New lines of the plan are about this gateway.
  CredentialPlan plan_;
};

}  // namespace

CredentialPlan plan_credentials(const CredentialChange& change, const CredentialOptions& options,
                                Validity::Time now) {
  return CredentialPlanner(change, options, now).plan();
}

}  // namespace ovid::app

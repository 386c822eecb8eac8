// Secrets are hidden in the forms in which libraries quote them, and other text stays readable.

#include "platform/os/redactor.hpp"

#include <gtest/gtest.h>

#include "core/base/base64.hpp"

namespace ovid::app {
namespace {

std::string without_secret(const std::string& secret, std::string_view text) {
  return Redactor(std::map<std::string, std::string>{{"S", secret}}).redacted(text);
}

TEST(Redactor, HidesEveryOccurrenceAndLeavesNoPartOfOverlappingSecrets) {
  const Redactor redactor({{"A", "abcdef12"}, {"B", "ef123456"}, {"C", "secret"}});
  EXPECT_EQ(redactor.redacted("abcdef12, ef123456abcdef12"), "[secret A], [secret B][secret A]");
  EXPECT_EQ(redactor.redacted("<abcdef123456>"), "<[secret A]>");
}

TEST(Redactor, HidesEachLineOfASecretButNoShortValue) {
  const Redactor redactor({{"PEM", "first line\r\n\n  second line\n"}, {"PIN", "1"}});
  EXPECT_EQ(redactor.redacted(R"(1: 'first line\r\n\n  second line')"),
            R"(1: '[secret PEM]\r\n\n  [secret PEM]')");
}

TEST(Redactor, HidesThePathOfAWebhookButNotItsHost) {
  const std::string url = "https://hooks.example.com/services/T0/MadeUp7Qx2Lm9?wait=true";
  EXPECT_EQ(
      without_secret(url, "host='hooks.example.com' url: /services/T0/MadeUp7Qx2Lm9?wait=true"),
      "host='hooks.example.com' url: [secret S]");
  EXPECT_EQ(without_secret(url, "no services for MadeUp7Qx2Lm9"), "no services for [secret S]");
  EXPECT_EQ(without_secret("https://example.com/mytopic?a=1", "POST /mytopic"), "POST [secret S]");
}

TEST(Redactor, HidesOnlyThePasswordOfAConnectionString) {
  const std::string ordinary = "postgres: billing at database.internal, orders_v2, require: ";
  for (const char* secret : {
           "postgres://billing:open%40sesame@database.internal:5432/orders_v2?sslmode=require",
           "billing:open@sesame@tcp(database.internal)/orders_v2",
           "billing:open@sesame",
           "database.internal:6380,password=open@sesame,ssl=True",
           "host=database.internal password=open@sesame user=billing sslmode=require",
           "host=database.internal password = 'open@sesame' user=billing",
           "Server=database.internal;Pwd={open@sesame};Uid=billing",
           "jdbc:postgresql://database.internal/orders_v2?password=open%40sesame&user=billing",
           R"({"user": "billing", "clientSecret": "open\u0040sesame", "engine": "postgres"})",
           "user: billing\napi_key: open@sesame\n",
       })
    for (const std::string& stored : {std::string(secret), base::in_base64(secret)})
      EXPECT_EQ(without_secret(stored, ordinary + "open@sesame"), ordinary + "[secret S]")
          << secret;
}

TEST(Redactor, LeavesTheWordsOfDefaultPasswordsAndPassphrases) {
  const std::string error = "password authentication failed for user postgres on localhost";
  for (const char* secret : {"postgres://postgres:postgres@localhost",
                             "redis://:password@localhost", "authentication has failed again"})
    EXPECT_EQ(without_secret(secret, error), error);
}

TEST(Redactor, HidesTheLinesOfAKeyInsideJson) {
  EXPECT_EQ(without_secret(R"({"type":"service_account","private_key":"MIIE/vQIB\nAoIB+AQC\n"})",
                           "bad service_account: AoIB+AQC"),
            "bad service_account: [secret S]");
}

TEST(Redactor, HidesEscapedAndEncodedValues) {
  for (const std::string form :
       {"a%2Fb%20%22%C3%A9%26%F0%9F%94%91", "a/b+%22%c3%a9%26%f0%9f%94%91", "a%252Fb \"é&🔑",
        R"(a\/b \"\u00e9\u0026\ud83d\udd11)", R"(a/b \\"\\u00e9&🔑)", R"(a/b "\xc3\xa9&🔑)",
        "a/b &quot;é&amp;🔑", "612f622022c3a926f09f9491", "612F622022C3A926F09F9491",
        "YS9iICLDqSbwn5SR"})
    EXPECT_EQ(without_secret("a/b \"é&🔑", "5%25 <" + form + ">\\n"), "5%25 <[secret S]>\\n");
  EXPECT_EQ(without_secret(">>>???", "Pj4-Pz8_"), "[secret S]");
}

TEST(Redactor, HidesAPasswordInBasicAuthenticationAtEachAlignment) {
  EXPECT_EQ(without_secret("grünwald", base::in_base64("me:gr\xfcnwald")), "bWU6[secret S]");
  EXPECT_EQ(without_secret("opensesame", base::in_base64("me:opensesame")), "bWU6[secret S]");
  EXPECT_EQ(without_secret("opensesame", base::in_base64("api:opensesame")), "YXBpOm[secret S]U=");
  EXPECT_EQ(without_secret("opensesame", base::in_base64("user:opensesame")), "dXNlcjp[secret S]");
}

TEST(Redactor, HidesOtherSpellingsOfATokenButNotOfAWord) {
  EXPECT_EQ(without_secret("http://EoX7k2Pq9ZrT4mWb.Hooks.test/", "eox7k2pq9zrt4mwb.hooks.test"),
            "[secret S].hooks.test");
  for (const char* form :
       {"6F1C2B7E-93AD-4E58-B0C1-7D2E9F4A8C35", "6f1c2b7e93ad4e58b0c17d2e9f4a8c35"})
    EXPECT_EQ(without_secret("6f1c2b7e-93ad-4e58-b0c1-7d2e9f4a8c35", form), "[secret S]");
  EXPECT_EQ(without_secret("Orders", "no orders, no ORDERS"), "no orders, no ORDERS");
}

TEST(Redactor, LeavesBase64InAnotherCaseBecauseItEncodesOtherBytes) {
  EXPECT_EQ(without_secret("opensesame", "b3BlbnNlc2FtZQ=="), "[secret S]");
  for (const char* other : {"b3blbnnlc2ftzq==", "B3BLBNNLC2FTZQ=="})
    EXPECT_EQ(without_secret("opensesame", other), other);
}

TEST(Redactor, HidesThePartOfAPasswordThatAParserTakesForAPort) {
  EXPECT_EQ(without_secret("postgres://shop:Tr0ub4/dor#3xyz@db/orders", "port 'Tr0ub4' of orders"),
            "port '[secret S]' of orders");
}

TEST(Redactor, HidesTheBytesOfABufferAsNodePrintsThem) {
  std::string printed = "<Buffer";
  for (int i = 0; i < 25; ++i) printed += " 73 6b";
  std::string secret;
  for (int i = 0; i < 30; ++i) secret += "sk";
  EXPECT_EQ(without_secret(secret, printed + " ... 10 more"), "<Buffer [secret S] ... 10 more");
  EXPECT_EQ(without_secret("sk_123", "<Buffer 73 6b 5f 31 32 33>"), "<Buffer [secret S]>");
}

TEST(Redactor, HidesAKeyThatIsCutShort) {
  EXPECT_EQ(without_secret("key_7Qx2Lm9Zr4Tb8Wc1Vd", "bad key_7Qx2Lm9Zr4..."), "bad [secret S]...");
}

TEST(Redactor, KeepsMalformedEscapesAndAcceptsMalformedSecrets) {
  for (const char* secret : {"", "password=", "password='\\", "https://", "://:@", "token:\"%"})
    for (const char* text : {"", "%", "%4", "%zz", "\\", "\\u12", "\\ud83d and more", "&am\xff"})
      EXPECT_EQ(without_secret(secret, text), text);
}

}  // namespace
}  // namespace ovid::app

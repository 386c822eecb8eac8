#include "agents/kvs/lua/portable_math.hpp"

#include <algorithm>
#include <array>
#include <bit>
#include <cfloat>
#include <cmath>
#include <cstddef>
#include <cstdint>
#include <limits>

#if FLT_EVAL_METHOD != 0 || defined(__FAST_MATH__)
#error "scripts need IEEE 754 arithmetic, with every operation rounded to a double"
#endif

namespace ovid::lua::portable {
namespace {

constexpr double kInfinity = std::numeric_limits<double>::infinity();
/// The NaN that x86-64 makes of 0 / 0.
constexpr double kNan = std::bit_cast<double>(std::uint64_t{0xfff8} << 48);
/// Below this, the sine and its relatives round to their argument.
constexpr double kTiny = 0x1p-60;

/// A double-double: an unevaluated sum with about 106 bits, of which `high` is the rounded value
/// (T. J. Dekker: "A floating-point technique for extending the available precision"). The factors
/// of a product must be below 2^996.
struct Wide {
  double high = 0;
  double low = 0;
};

constexpr Wide kOne{1};
constexpr Wide kLn2{0x1.62e42fefa39efp-1, 0x1.abc9e3b39803fp-56};
constexpr Wide kHalfPi{0x1.921fb54442d18p0, 0x1.1a62633145c07p-54};

Wide ordered_sum(double larger, double smaller) {
  const double sum = larger + smaller;
  return {sum, smaller - (sum - larger)};
}

Wide exact_sum(double a, double b) {
  const double sum = a + b;
  const double from_b = sum - a;
  return {sum, (a - (sum - from_b)) + (b - from_b)};
}

Wide exact_product(double a, double b) {
  const auto upper_half = [](double x) {
    const double shifted = x * (0x1p27 + 1);
    return shifted - (shifted - x);
  };
  const double a1 = upper_half(a), a2 = a - a1, b1 = upper_half(b), b2 = b - b1;
  const double product = a * b;
  return {product, (a1 * b1 - product) + a1 * b2 + a2 * b1 + a2 * b2};
}

Wide times_power_of_two(Wide a, double factor) {
  return {a.high * factor, a.low * factor};
}
Wide operator-(Wide a) {
  return {-a.high, -a.low};
}
Wide operator+(Wide a, Wide b) {
  const Wide sum = exact_sum(a.high, b.high);
  return ordered_sum(sum.high, sum.low + (a.low + b.low));
}
Wide operator-(Wide a, Wide b) {
  return a + -b;
}
Wide operator*(Wide a, Wide b) {
  const Wide product = exact_product(a.high, b.high);
  return ordered_sum(product.high, product.low + (a.high * b.low + a.low * b.high));
}
Wide operator/(Wide a, Wide b) {
  const double quotient = a.high / b.high;
  const Wide back = exact_product(quotient, b.high);
  return ordered_sum(quotient,
                     ((a.high - back.high) - back.low + a.low - quotient * b.low) / b.high);
}

Wide square_root(Wide a) {
  if (a.high == 0) return {};
  const double root = std::sqrt(a.high);
  return ordered_sum(root, (a - exact_product(root, root)).high / (2 * root));
}

/// The coefficients of a power series.
class Series {
 public:
  static constexpr std::size_t kTerms = 28;

  /// 1 / first!, 1 / (first + step)!, and so on.
  static Series of_factorials(int first, int step) {
    Series series;
    Wide inverse = kOne;
    int n = first;  // 0 or 1
    for (Wide& each : series.coefficients_) {
      each = inverse;
      for (int i = 0; i < step; ++i) inverse = inverse / Wide{static_cast<double>(++n)};
    }
    return series;
  }
  /// 1, 1 / 3, 1 / 5, and so on.
  static Series of_odd_numbers() {
    Series series;
    double n = -1;
    for (Wide& each : series.coefficients_) each = kOne / Wide{n += 2};
    return series;
  }

  /// The sum of so many terms. Those after the first `wide_terms` have only double precision.
  Wide at(Wide x, std::size_t terms = kTerms, std::size_t wide_terms = kTerms) const {
    Wide sum;
    for (; terms > wide_terms; --terms)
      sum.high = sum.high * x.high + coefficients_[terms - 1].high;
    for (; terms > 0; --terms) sum = sum * x + coefficients_[terms - 1];
    return sum;
  }

 private:
  std::array<Wide, kTerms> coefficients_;
};

struct Tables {
  Tables() {
    const Series exponential = Series::of_factorials(0, 1);
    for (std::size_t i = 0; i < powers_of_two.size(); ++i)
      powers_of_two[i] = exponential.at(kLn2 * Wide{static_cast<double>(i) / 64});
    for (std::size_t i = 0; i < logarithms.size(); ++i) {
      const double x = 0.75 + static_cast<double>(i) / 128;
      const Wide s = Wide{x - 1} / Wide{x + 1};
      logarithms[i] = times_power_of_two(s * arctangent.at(s * s), 2);  // 2 artanh(s)
    }
  }

  // In the square of the argument, or in its negation for the circular functions.
  Series sine = Series::of_factorials(1, 2);
  Series cosine = Series::of_factorials(0, 2);
  Series arctangent = Series::of_odd_numbers();

  std::array<Wide, 64> powers_of_two;  // 2^(i / 64)
  std::array<Wide, 97> logarithms;     // of 0.75 + i / 128
};

const Tables& tables() {
  static const Tables kTables;
  return kTables;
}

// Exponentials and logarithms.

/// mantissa * 2^exponent, which may lie outside the range of a double.
struct Scaled {
  Wide mantissa;
  int exponent = 0;

  double rounded() const { return std::ldexp(mantissa.high, exponent); }
};

/// For |x| <= 1000.
Scaled wide_exp(Wide x) {
  const double steps = std::floor(x.high * (64 / kLn2.high) + 0.5);
  const Wide rest = x - kLn2 * Wide{steps / 64};
  const double r = rest.high;  // at most ln(2) / 128
  const double tail =
      r * r * (0.5 + r * (1. / 6 + r * (1. / 24 + r * (1. / 120 + r * (1. / 720 + r / 5040)))));
  const Wide head = ordered_sum(1, r);
  const auto whole = static_cast<int>(steps);
  return {tables().powers_of_two[static_cast<std::size_t>(whole & 63)] *
              ordered_sum(head.high, head.low + rest.low + tail),
          whole >> 6};
}

/// For a finite x > 0.
Wide wide_log(double x) {
  int exponent = 0;
  double mantissa = std::frexp(x, &exponent);
  if (mantissa < 0.75) {  // so that nothing cancels near 1
    mantissa *= 2;
    --exponent;
  }
  const double steps = std::floor(mantissa * 128 + 0.5);
  const double nearest = steps / 128;
  const Wide s = Wide{mantissa - nearest} / exact_sum(mantissa, nearest);
  const double s2 = s.high * s.high;
  const double tail = s.high * s2 * (1. / 3 + s2 * (1. / 5 + s2 * (1. / 7 + s2 / 9)));
  return kLn2 * Wide{static_cast<double>(exponent)} +
         tables().logarithms[static_cast<std::size_t>(steps) - 96] +
         times_power_of_two(ordered_sum(s.high, s.low + tail), 2);
}

/// For x >= 0, and y other than 0.
double positive_power(double x, double y) {
  if (x == 1) return 1;
  const double beyond_range = (x > 1) == (y > 0) ? kInfinity : 0;
  if (x == 0 || x == kInfinity) return beyond_range;
  if (y > 0 && y <= 64 && y == std::floor(y)) {  // exact up to 106 bits, so ties round to even
    int exponent = 0;
    Wide square{std::frexp(x, &exponent)}, product = kOne;
    for (auto bits = static_cast<unsigned>(y); bits != 0; bits /= 2, square = square * square)
      if (bits % 2 != 0) product = product * square;
    return Scaled{product, exponent * static_cast<int>(y)}.rounded();
  }
  const Wide logarithm = wide_log(x);
  if (std::abs(logarithm.high * y) > 1000) return beyond_range;
  return wide_exp(logarithm * Wide{y}).rounded();
}

/// Both have the same exponent.
struct Hyperbolic {
  Scaled sine;
  Scaled cosine;
};

/// For x >= 0.
Hyperbolic hyperbolic(double x) {
  if (x < 0.75) {
    const Wide square = exact_product(x, x);
    return {{Wide{x} * tables().sine.at(square, 12, 4)}, {tables().cosine.at(square, 12, 4)}};
  }
  const auto [rising, exponent] = wide_exp({std::min(x, 1000.)});
  const Wide falling = Wide{std::ldexp(1., -2 * exponent)} / rising;
  return {{rising - falling, exponent - 1}, {rising + falling, exponent - 1}};
}

// Circular functions.

/// The bits of 2 / pi. The first word is its integer part.
constexpr std::array<std::uint64_t, 20> kTwoOverPi{
    0x0000000000000000, 0xa2f9836e4e441529, 0xfc2757d1f534ddc0, 0xdb6295993c439041,
    0xfe5163abdebbc561, 0xb7246e3a424dd2e0, 0x06492eea09d1921c, 0xfe1deb1cb129a73e,
    0xe88235f52ebb4484, 0xe99c7026b45f7e41, 0x3991d639835339f4, 0x9c845f8bbdf9283b,
    0x1ff897ffde05980f, 0xef2f118b5a0a6d1f, 0x6d367ecf27cb09b7, 0x4f463f669e5fea2d,
    0x7527bac7ebe5f17b, 0x3d0739f78a5292ea, 0x6bfb5fb11f8d5d08, 0x56033046fc7b6bab};

/// quadrant * pi / 2 + rest, modulo 2 pi. The rest is at most pi / 4.
struct Angle {
  unsigned quadrant = 0;
  Wide rest;

  Wide sine() const {
    const Wide x = -(rest * rest);
    const Wide value =
        quadrant % 2 == 0 ? rest * tables().sine.at(x, 12, 4) : tables().cosine.at(x, 12, 4);
    return quadrant % 4 < 2 ? value : -value;
  }
  Wide cosine() const { return Angle{quadrant + 1, rest}.sine(); }
};

/// For a finite x. Multiplies by only those bits of 2 / pi that matter modulo 4 (M. Payne, R.
/// Hanek: "Radian reduction for trigonometric functions").
Angle reduce_angle(double x) {
  __extension__ using Bits = unsigned __int128;
  if (std::abs(x) < 0.78) return {0, {x}};
  int exponent = 0;
  const auto mantissa = static_cast<std::uint64_t>(std::frexp(std::abs(x), &exponent) * 0x1p53);
  const auto product = [&](int word) {
    const int first = exponent + 9 + 64 * word;  // in word 0, that bit contributes multiples of 2
    const auto at = static_cast<std::size_t>(first / 64);
    const Bits pair = Bits{kTwoOverPi.at(at)} << 64 | kTwoOverPi.at(at + 1);
    return Bits{mantissa} * static_cast<std::uint64_t>(pair >> (64 - first % 64));
  };
  // In quarter turns, with two bits before the point.
  Bits turns = (product(0) << 64) + product(1) + (product(2) >> 64);
  if (x < 0) turns = -turns;
  const Bits nearest = (turns + (Bits{1} << 125)) >> 126;
  const Bits difference = turns - (nearest << 126);
  const bool is_negative = difference >> 127 != 0;
  const Bits size = is_negative ? -difference : difference;
  Wide fraction;
  for (const int shift : {84, 42, 0}) {
    const auto digits = static_cast<std::uint64_t>(size >> shift) % (std::uint64_t{1} << 42);
    fraction = fraction + Wide{std::ldexp(static_cast<double>(digits), shift - 126)};
  }
  return {static_cast<unsigned>(nearest), (is_negative ? -fraction : fraction) * kHalfPi};
}

/// From 0 to pi, for a point other than the origin with y >= 0 and coordinates of at most 1.
Wide angle_of(Wide y, Wide x) {
  if (x.high < 0) return kHalfPi + kHalfPi - angle_of(y, -x);
  if (y.high > x.high) return kHalfPi - angle_of(x, y);
  Wide t = y / x;
  for (int halvings = 0; halvings < 2; ++halvings) t = t / (kOne + square_root(kOne + t * t));
  return times_power_of_two(t * tables().arctangent.at(-(t * t), 16, 4), 4);
}

/// sqrt(1 - x^2)
Wide other_leg(double x) {
  return square_root(exact_sum(1, -x) * exact_sum(1, x));
}

}  // namespace

double exp(double x) {
  return std::isnan(x) ? kNan : wide_exp({std::clamp(x, -1000., 1000.)}).rounded();
}

double log(double x) {
  if (x == 0 || x == kInfinity) return x == 0 ? -kInfinity : x;
  return x > 0 ? wide_log(x).high : kNan;
}

double log10(double x) {
  static const Wide kLn10 = wide_log(10);
  return x > 0 && x < kInfinity ? (wide_log(x) / kLn10).high : log(x);
}

double pow(double x, double y) {
  if (y == 0 || x == 1) return 1;
  if (std::isnan(x) || std::isnan(y) || (x < 0 && x > -kInfinity && y != std::floor(y)))
    return kNan;
  const bool is_odd = y == std::floor(y) && y / 2 != std::floor(y / 2);
  return std::copysign(positive_power(std::abs(x), y), is_odd ? x : 1);
}

double sqrt(double x) {
  return x >= 0 ? std::sqrt(x) : kNan;
}

double fmod(double x, double y) {
  const double remainder = std::fmod(x, y);
  return std::isnan(remainder) ? kNan : remainder;
}

double sin(double x) {
  if (!std::isfinite(x)) return kNan;
  return std::abs(x) < kTiny ? x : reduce_angle(x).sine().high;
}

double cos(double x) {
  return std::isfinite(x) ? reduce_angle(x).cosine().high : kNan;
}

double tan(double x) {
  if (!std::isfinite(x)) return kNan;
  const Angle angle = reduce_angle(x);
  return std::abs(x) < kTiny ? x : (angle.sine() / angle.cosine()).high;
}

double asin(double x) {
  if (!(std::abs(x) <= 1)) return kNan;
  return std::abs(x) < kTiny ? x : std::copysign(angle_of({std::abs(x)}, other_leg(x)).high, x);
}

double acos(double x) {
  return std::abs(x) <= 1 ? angle_of(other_leg(x), {x}).high : kNan;
}

double atan(double x) {
  return atan2(x, 1);
}

double atan2(double y, double x) {
  if (std::isnan(x) || std::isnan(y)) return kNan;
  if (std::isinf(x) || std::isinf(y))
    return atan2(std::copysign(std::isinf(y) ? 1 : 0, y), std::copysign(std::isinf(x) ? 1 : 0, x));
  if (y == 0) return std::copysign(std::signbit(x) ? 2 * kHalfPi.high : 0, y);
  if (x > 0 && std::abs(y / x) < kTiny) return y / x;
  int exponent = 0;
  std::frexp(std::max(std::abs(x), std::abs(y)), &exponent);
  return std::copysign(
      angle_of({std::ldexp(std::abs(y), -exponent)}, {std::ldexp(x, -exponent)}).high, y);
}

double sinh(double x) {
  return std::isnan(x) ? kNan : std::copysign(hyperbolic(std::abs(x)).sine.rounded(), x);
}

double cosh(double x) {
  return std::isnan(x) ? kNan : hyperbolic(std::abs(x)).cosine.rounded();
}

double tanh(double x) {
  if (std::isnan(x)) return kNan;
  const auto [sine, cosine] = hyperbolic(std::abs(x));
  return std::copysign((sine.mantissa / cosine.mantissa).high, x);
}

}  // namespace ovid::lua::portable

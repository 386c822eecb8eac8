#pragma once

// Elementary functions whose results are the same on every host. Those of libm vary with its
// version, and with the processor for which it selects its code. These use only operations whose
// results IEEE 754 determines, so they need the default rounding mode and -ffp-contract=off.
//
// Special cases are those of C, except that every NaN result is the same one. A normal result is
// within 0.51 ulp, so it is exact if it can be. Logged scripts depend on every bit of every result:
// a change needs a new level.

namespace ovid::lua::portable {

double exp(double x);
double log(double x);
double log10(double x);
double pow(double x, double y);
double sqrt(double x);
double fmod(double x, double y);

double sin(double x);
double cos(double x);
double tan(double x);
double asin(double x);
double acos(double x);
double atan(double x);
double atan2(double y, double x);

double sinh(double x);
double cosh(double x);
double tanh(double x);

}  // namespace ovid::lua::portable

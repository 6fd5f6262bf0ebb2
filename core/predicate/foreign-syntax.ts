const STRINGS_AND_COMMENTS = /"(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*'|\/\/.*/g

/** A longer result is beyond the integers of a predicate. */
const MAX_DIGITS = 154

const power = (text: string): string => {
  const [, base, exponent] = /^(\d{1,20})\W+(\d{1,3})$/.exec(text) ?? []
  const digits = base === undefined ? "" : `${BigInt(base) ** BigInt(exponent!)}`
  return digits === "" || digits.length > MAX_DIGITS
    ? "there is no power operator; multiply, or write all the digits"
    : `there is no power operator; ${text} is written ${digits}`
}

const UNITS: Readonly<Record<string, number>> = { wei: 0, gwei: 9, ether: 18 }

/** `1.5 ether` or `1.5 * 10**18` as one integer, because CEL does not multiply a double by an integer. */
const scaled = (text: string): string => {
  const [, whole, fraction = "", unit = ""] = /^(\d+)(?:\.(\d+))?.*?(\w+)$/s.exec(text)!
  const decimals = UNITS[unit] ?? Number(unit)
  return fraction.length > decimals
    ? `${text} has too many decimals; write a whole number of the smallest unit`
    : `${text} is written ${BigInt(whole + fraction.padEnd(decimals, "0"))}`
}

/** A form inside an earlier one is not reported. */
const FORMS: ReadonlyArray<readonly [RegExp, (text: string) => string]> = [
  [/(?<![\w.])\d+(?:(?:\.\d+)?\s+(?:wei|gwei|ether)|\.\d+\s*\*\s*10\s*(?:\*\*|\^)\s*\d{1,2})(?![\w.])/g, scaled],
  [/(?<=[<>=*]\s*)\d{1,3}(?:,\d{3})+\b|\b\d+n\b/g, (text) => `${text} is written ${text.replace(/\D/g, "")}`],
  [
    /\b(?:0x[\da-f]+(?:_[\da-f]+)+|\d[\d.]*(?:_[\d.]+)+)\s*/gi,
    (text) => `${text} is written ${text.replaceAll("_", "")}`,
  ],
  [/(?:\b[\w.]+\s*)?(?:\*\*|\^)\s*[\w.]*/g, power],
  [/(?<!\.)\band\b/gi, (text) => `'${text}' is written &&`],
  [/(?<!\.)\bor\b/gi, (text) => `'${text}' is written ||`],
  [/(?<!\.)\bnot\s+in\b/gi, (text) => `'x ${text} list' is written !(x in list)`],
  [/(?<!\.)\bnot\b(?!\s+in\b)\s*/gi, (text) => `'${text}' is written !, as in !(a == b)`],
]

/** Finds what Python, Solidity or SQL would accept but CEL does not, and says how CEL writes it. */
export const foreignSyntax = (
  source: string,
): ReadonlyArray<{ readonly start: number; readonly end: number; readonly message: string }> => {
  const code = source.replace(STRINGS_AND_COMMENTS, (text) => '"'.repeat(text.length))
  return FORMS.flatMap(([pattern, explain]) =>
    Array.from(code.matchAll(pattern), ({ 0: text, index }) => ({
      start: index,
      end: index + text.length,
      message: explain(text.trim()),
    })),
  )
    .filter(
      ({ start, end }, index, all) => !all.slice(0, index).some((other) => other.start <= start && end <= other.end),
    )
    .toSorted((a, b) => a.start - b.start)
}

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

const FORMS: ReadonlyArray<readonly [RegExp, (text: string) => string]> = [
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
  ).toSorted((a, b) => a.start - b.start)
}

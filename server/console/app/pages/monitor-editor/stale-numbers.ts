import type { MonitorInput } from "./draft.ts"

/** Matches a number, but not the digits in names and addresses. Prose groups thousands with commas. */
const NUMBER = /(?<![\w.])(?:\d{1,3}(?:,\d{3})+|\d+)(?:\.\d+)?(?!\w)/g

const numbersIn = (text: string): ReadonlyArray<string> => text.match(NUMBER) ?? []

const plain = (number: string): string => number.replaceAll(",", "")

const limitsOf = ({ predicate, gate }: MonitorInput): ReadonlySet<string> =>
  new Set([predicate, gate?.count, gate?.above].flatMap((part) => numbersIn(String(part ?? "").replaceAll(",", " "))))

/** The numbers that an edit has taken out of the predicate or gate, but that the title or message still says. */
export const staleNumbers = (before: MonitorInput, after: MonitorInput): ReadonlyArray<string> => {
  const old = limitsOf(before)
  const kept = limitsOf(after)
  const prose = `${after.title ?? ""} ${after.message ?? ""}`.replaceAll(/\{[{%].*?[%}]\}/gs, " ")
  return [...new Set(numbersIn(prose))].filter((number) => old.has(plain(number)) && !kept.has(plain(number)))
}

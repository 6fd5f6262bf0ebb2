/*
 * Remembers the last value of a read while it has none, so that a change is still seen. If `owner()` gives A, then
 * reverts, and then gives B, B is compared with A.
 */
import type { Member } from "../reading/state/read-check.ts"
import type { StateRequest } from "../selectors/reads/request.ts"
import type { MemberAnswers } from "./sample.ts"

const keyOf = ({ key }: StateRequest): string => `last ${key}`

const hasValue = ({ answers }: MemberAnswers, { key }: StateRequest): boolean => (answers[key] ?? "0x") !== "0x"

/** Stores the last reading of each read that has no value now. Returns whether that changed `now`. */
export const keepLastValues = ({ requests }: Member, now: MemberAnswers, before: MemberAnswers): boolean => {
  let hasChanged = false
  for (const request of requests) {
    if (hasValue(now, request) || now.answers[keyOf(request)] !== undefined) continue
    const reading = { block: before.block, answers: { [request.key]: before.answers[request.key] } }
    const last = hasValue(before, request) ? JSON.stringify(reading) : before.answers[keyOf(request)]
    if (last === undefined) continue
    now.answers[keyOf(request)] = last
    hasChanged = true
  }
  return hasChanged
}

/** The reading that a read is compared with: `before`, unless that has no value and the value has changed across it. */
export const comparedWith = (request: StateRequest, now: MemberAnswers, before: MemberAnswers): MemberAnswers => {
  const stored = before.answers[keyOf(request)]
  if (stored == null || !hasValue(now, request)) return before
  const last = JSON.parse(stored) as MemberAnswers
  return last.answers[request.key] === now.answers[request.key] ? before : last
}

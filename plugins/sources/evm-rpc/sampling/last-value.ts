/*
 * Remembers the last value of a read while it has none, so that a change is still seen. If `owner()` gives A, then
 * reverts, and then gives B, B is compared with A.
 */
import type { Member } from "../reading/state/read-check.ts"
import type { StateRequest } from "../selectors/reads/request.ts"
import { hasNote, NOTES, readNote, writeNote } from "./notes.ts"
import type { MemberAnswers } from "./sample.ts"

const hasValue = ({ answers }: MemberAnswers, { key }: StateRequest): boolean => (answers[key] ?? "0x") !== "0x"

/** Stores the last reading of each read that has no value now. Returns whether that changed `now`. */
export const keepLastValues = ({ requests }: Member, now: MemberAnswers, before: MemberAnswers): boolean => {
  let hasChanged = false
  for (const request of requests) {
    const subject = { request: request.key }
    if (hasValue(now, request) || hasNote(now, NOTES.lastValue, subject)) continue
    const reading = { block: before.block, answers: { [request.key]: before.answers[request.key] ?? null } }
    const last = hasValue(before, request) ? reading : readNote(before, NOTES.lastValue, subject)
    if (last === undefined) continue
    writeNote(now, NOTES.lastValue, subject, last)
    hasChanged = true
  }
  return hasChanged
}

/** The reading that a read is compared with: `before`, unless that has no value and the value has changed across it. */
export const comparedWith = (request: StateRequest, now: MemberAnswers, before: MemberAnswers): MemberAnswers => {
  const last = readNote(before, NOTES.lastValue, { request: request.key })
  if (last == null || !hasValue(now, request)) return before
  return last.answers[request.key] === now.answers[request.key] ? before : last
}

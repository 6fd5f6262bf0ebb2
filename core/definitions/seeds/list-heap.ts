/*
 * Refuses lists that would fill the heap, before they are parsed. Node would otherwise abort after a minute, and take a
 * running server with it.
 *
 * For example, an address needs about 180 bytes until it is stored. So a heap of 512 MiB has room for 2.5 million.
 */
import { getHeapStatistics } from "node:v8"
import type { Problem } from "../../model/problem.ts"

const MIB = 2 ** 20

/** The bytes of heap that a value needs besides its characters. Node gives up once four fifths of its heap stay in use. */
const HEAP_PER_VALUE = 140

/** The part of the heap's limit that is taken by the runtime, and by the space for short-lived objects. */
const RESERVED = 256 * MIB

/** The share of the limit that lists may always take. In a small container, the space for short-lived objects is small too. */
const SMALLEST_SHARE = 1 / 3

interface ListFile {
  readonly path: string
  readonly text: string
}

/** Estimates the values of a list: the commas of JSON, or else the lines. */
const countValues = (text: string): number => {
  const separator = /^\s*[[{]/.test(text) ? "," : text.includes("\n") ? "\n" : "\r"
  let count = 1
  for (let at = text.indexOf(separator); at !== -1; at = text.indexOf(separator, at + 1)) count++
  return count
}

/** The problem of lists that are too large for the heap together, at the largest of them. Null if they fit. */
export const listHeapProblem = (lists: ReadonlyArray<ListFile>): Problem | null => {
  const needed = lists.reduce((sum, { text }) => sum + text.length + countValues(text) * HEAP_PER_VALUE, 0)
  const limit = getHeapStatistics().heap_size_limit
  if (needed <= Math.max(limit - RESERVED, limit * SMALLEST_SHARE)) return null
  const { path } = lists.reduce((a, b) => (b.text.length > a.text.length ? b : a))
  const what = lists.length === 1 ? "is" : "and the other lists are"
  const advice = `raise Node's --max-old-space-size to ${Math.ceil((needed + RESERVED) / MIB)} or more`
  return { path, message: `${what} too large for the heap; ${advice}, or add the values through the API` }
}

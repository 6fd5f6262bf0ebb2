import { Predicate } from "effect"
import { codeOf } from "../../storage/error.ts"
import { causeChain } from "../provider/reason.ts"
import type { StoreFailed } from "../store/error.ts"
import { storeFailed } from "../store/failure.ts"

const fieldOf = (value: unknown, name: string): unknown =>
  Predicate.hasProperty(value, name) ? value[name] : undefined

/** The codes of Prisma for which its error may lack PostgreSQL's: a conflict, a duplicate key and a lost connection. */
const OF_PRISMA: Readonly<Record<string, string>> = { P2034: "40001", P2002: "23505", P1001: "08001", P1017: "08006" }

const withCode = (code: string, message: unknown): Error => Object.assign(new Error(String(message)), { code })

/** PostgreSQL's own error, if a library's error holds one. */
export const databaseErrorIn = (error: unknown): Error | undefined => {
  const chain = causeChain(error).flatMap((link) => [
    link,
    ...causeChain(fieldOf(fieldOf(link, "meta"), "driverAdapterError")),
  ])
  for (const link of chain.toReversed()) {
    const originalCode = fieldOf(link, "originalCode")
    if (typeof originalCode === "string") return withCode(originalCode, fieldOf(link, "originalMessage"))
    const code = fieldOf(link, "severity") === undefined ? OF_PRISMA[codeOf(link)] : codeOf(link)
    if (code) return withCode(code, fieldOf(link, "message"))
  }
  return undefined
}

/** Classifies an error of a client by its innermost cause. The outer ones repeat the statement with its values. */
export const clientFailed = (store: string, operation: string, error: unknown): StoreFailed =>
  storeFailed(store, operation, databaseErrorIn(error) ?? causeChain(error).at(-1))

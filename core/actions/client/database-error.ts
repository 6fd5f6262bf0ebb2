import { Predicate } from "effect"
import { codeOf } from "../../storage/error.ts"
import { causeChain } from "../model/describe-error.ts"

const fieldOf = (value: unknown, name: string): unknown =>
  Predicate.hasProperty(value, name) ? value[name] : undefined

/** The codes of Prisma for which its error may lack PostgreSQL's: a conflict, a duplicate key and a lost connection. */
const OF_PRISMA: Readonly<Record<string, string>> = { P2034: "40001", P2002: "23505", P1001: "08001", P1017: "08006" }

/** PostgreSQL's code for a statement after one that has failed. */
export const ABORTED = "25P02"

export const SERIALIZATION_FAILURE = "40001"

/** The names of the errors by which MikroORM and Sequelize report a stale version, which is a conflict too. */
const STALE_VERSIONS = new Set<unknown>(["OptimisticLockError", "SequelizeOptimisticLockError"])

/** An error as pg reports it. Its severity lets it be found again inside a further error, such as that of `emit`. */
const withCode = (code: string, message: unknown): Error =>
  Object.assign(new Error(String(message)), { code, severity: "ERROR" })

/** PostgreSQL's own error, if a library's error holds one. */
export const databaseErrorIn = (error: unknown): Error | undefined => {
  const chain = causeChain(error).flatMap((link) => [
    link,
    // Sequelize keeps the error of its driver here.
    fieldOf(link, "original"),
    ...causeChain(fieldOf(fieldOf(link, "meta"), "driverAdapterError")),
  ])
  for (const link of chain.toReversed()) {
    if (STALE_VERSIONS.has(fieldOf(link, "name"))) return withCode(SERIALIZATION_FAILURE, fieldOf(link, "message"))
    const originalCode = fieldOf(link, "originalCode")
    if (typeof originalCode === "string") return withCode(originalCode, fieldOf(link, "originalMessage"))
    const code = fieldOf(link, "severity") === undefined ? OF_PRISMA[codeOf(link)] : codeOf(link)
    // MikroORM appends the detail, which holds the values of a row.
    if (code) return withCode(code, String(fieldOf(link, "message")).split("\n - detail: ")[0])
  }
  return undefined
}

import { codeOf } from "../../storage/error.ts"
import { ABORTED, databaseErrorIn } from "./database-error.ts"

/** A filter that no row passes, so that no table is scanned. */
const NO_ROW = { where: { OR: [] } }

/**
 * Finds a model whose queries an extension runs outside their transaction, as the usual one for row-level security does.
 * It aborts `tx`, after which PostgreSQL refuses every query that stays in it.
 * It cannot see an extension that applies only to writes, or only within a request.
 */
export const findLeavingModel = async (prisma: object, tx: any): Promise<string | undefined> => {
  await tx.$queryRawUnsafe("select 1 / 0 as blockwatcher_checks_extensions").catch(() => {})
  for (const name of Object.keys(prisma).filter((key) => typeof tx[key]?.findFirst === "function")) {
    try {
      await tx[name].findFirst(NO_ROW)
      return name
    } catch (error) {
      const ofDatabase = databaseErrorIn(error)
      if (ofDatabase !== undefined && codeOf(ofDatabase) !== ABORTED) return name
    }
  }
  return undefined
}

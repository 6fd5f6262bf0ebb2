import { statements } from "../../../core/storage/migrations/0007-rules/index.ts"
import { type Dialect, dialects } from "../../../core/storage/migrations/dialect.ts"

/** Each kind of statement in the newest migration, and how to undo it. */
const UNDO: ReadonlyArray<readonly [RegExp, string]> = [
  [/^create (?:unique )?(table|index|sequence) (\w+).*/s, "drop $1 $2"],
  [/^alter table (\w+)\s+add column (\w+).*/s, "alter table $1 drop column $2"],
  [/^insert into counters .*?('\w+').*/s, "delete from counters where name = $1"],
]

const undo = (statement: string): string => {
  const rule = UNDO.find(([pattern]) => pattern.test(statement))
  if (rule === undefined) throw new Error(`add a rule to UNDO for: ${statement}`)
  return statement.replace(...rule)
}

/** The statements that turn a current database into one with the tables of the release. */
export const downgrade = (database: Dialect["database"]): Array<string> => [
  ...statements(dialects[database])
    .filter((statement) => !statement.startsWith("update "))
    .map(undo)
    .toReversed(),
  "delete from mikro_orm_migrations where name = '0007-rules'",
]

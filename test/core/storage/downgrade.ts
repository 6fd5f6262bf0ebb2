import { statements } from "../../../core/storage/migrations/0007-rules/index.ts"
import { type Dialect, dialects } from "../../../core/storage/migrations/dialect.ts"
import { undo } from "../../../core/storage/migrations/undo.ts"

/** The statements that turn a current database into one with the tables of the release. */
export const downgrade = (database: Dialect["database"]): Array<string> => [
  ...undo(statements(dialects[database])),
  "delete from mikro_orm_migrations where name = '0007-rules'",
]

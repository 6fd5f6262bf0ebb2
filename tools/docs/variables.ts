import { posix } from "node:path"
import { type Declaration, PREFIX, VARIABLES } from "../../server/environment/variables.ts"
import { cell, markdownTable } from "./table.ts"

/** For a page in `docs/reference`. */
export const variablesTable = (): string =>
  markdownTable(
    ["variable", "default", "meaning"],
    Object.entries<Declaration>(VARIABLES).map(([name, { meaning, byDefault, otherwise = "none", page }]) => [
      page === undefined ? `\`${PREFIX}${name}\`` : `[\`${PREFIX}${name}\`](${posix.relative("reference", page)})`,
      byDefault === undefined ? otherwise : `\`${byDefault}\``,
      cell(meaning),
    ]),
  )

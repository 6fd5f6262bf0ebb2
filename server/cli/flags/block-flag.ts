import { Option } from "effect"
import { Flag } from "effect/cli"
import { readExplorerLink } from "../../../core/base/for-server.ts"
import { PROGRAM } from "../terminal/hints.ts"

/** A block's number, also as the console groups it, or in an explorer's link. */
export const blockOf = (written: string): Option.Option<number> => {
  const link = readExplorerLink(written)
  const text = link?.kind === "block" && /^\d+$/.test(link.id) ? link.id : written.trim()
  const block = Number(/^\d{1,3}(?:,\d{3})+$/.test(text) ? text.replaceAll(",", "") : text)
  return text !== "" && Number.isSafeInteger(block) ? Option.some(block) : Option.none()
}

const BLOCKS_OF_PERIOD = `\`${PROGRAM} backtest MONITOR\` takes dates and durations, and prints their blocks`

export const blockFlag = (name: string): Flag.Flag<number> =>
  Flag.String(name).pipe(
    Flag.withMetavar("block"),
    Flag.filterMap(blockOf, () => `a block's number, or an explorer's link that has it. ${BLOCKS_OF_PERIOD}`),
  )

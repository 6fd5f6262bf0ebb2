import { printed } from "../../support/code-blocks.ts"

/**
 * Finds the commands on a page, and the output that it shows.
 *
 * @param loosen replaces the parts of the output that differ from run to run with `…`
 */
export const pageBlocks = (page: string, loosen = (output: string) => output) => ({
  /** The only shell block that contains a text. */
  command: (text: string) => printed(page, "sh", text),
  /** The only block of output that contains a text. */
  shown: (text: string) => loosen(printed(page, "text", text)),
})

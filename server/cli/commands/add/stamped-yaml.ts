import { loadYamlWriter } from "../../../../core/definitions/for-server.ts"
import type { PlacedMonitor } from "../../../../core/alarms/for-server.ts"
import { EDITOR_LINE, editorLine } from "../schema/editor-line.ts"
import { checksumOf } from "./stamp.ts"

const { seedYaml } = await loadYamlWriter()

/**
 * The text of a generated monitor's file, which ends with its origin and checksum.
 * @param old the text that it replaces, whose choice of a schema stays
 */
export const stampedYaml = ({ definition, comments, origin }: PlacedMonitor, old = ""): string => {
  const json = JSON.stringify(origin).replace(/[^ -~]/g, (c) => `\\u${c.charCodeAt(0).toString(16).padStart(4, "0")}`)
  const text = `${seedYaml(definition, comments)}# blockwatcher add updates this file until you edit it.\n# origin: ${json}\n`
  return `${EDITOR_LINE.exec(old)?.[0] ?? editorLine("monitor")}\n${text}# checksum: ${checksumOf(text)}\n`
}

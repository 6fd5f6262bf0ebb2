import type { ResourceKind } from "../../../../core/model/for-server.ts"
import { schemaFileName } from "../../../seeds/schema-files.ts"

/**
 * Where `init` and `add` keep the schemas in a seeds directory. They travel with the seeds, however blockwatcher is
 * installed. The folder is hidden, so that its files are not read as seeds.
 */
export const SCHEMAS_FOLDER = ".schemas"

/** The comment that tells an editor the schema of a YAML seed. */
export const editorLine = (kind: ResourceKind): string =>
  `# yaml-language-server: $schema=../${SCHEMAS_FOLDER}/${schemaFileName(kind)}`

export const EDITOR_LINE = /^# *yaml-language-server:.*/m

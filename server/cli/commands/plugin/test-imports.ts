import { pathToFileURL } from "node:url"
import { addPluginFolder } from "../../../../core/plugin/for-server.ts"

// Preloaded by `plugin test`, which runs in a plugin's folder. Its parent is included for shared code.
addPluginFolder(pathToFileURL("../").href)

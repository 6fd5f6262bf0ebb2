import { pathToFileURL } from "node:url"
import { addPluginFolder } from "../../../../core/plugin/loader/native.ts"

// Preloaded by `plugin test`, which runs in a plugin's folder. Its parent is included for shared code.
addPluginFolder(pathToFileURL("../").href)

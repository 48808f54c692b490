// Runs the functions of many deployments in one process, because starting a process for each costs more than their work.
// Each function gets its own instance of the bundle's entry module, which is where a handler keeps its settings and connections.
import { pathToFileURL } from 'node:url'

export async function handler({ instance, modulePath, environment, event }, context) {
  for (const name of Object.keys(process.env)) Reflect.deleteProperty(process.env, name)
  Object.assign(process.env, environment)
  const module = await import(`${pathToFileURL(modulePath).href}?${instance}`)
  return module.handler(event, context)
}

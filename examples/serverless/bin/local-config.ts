// Writes the stacks' destinations, routes and consumers to the file that `npm run dev` passes to the local stack.
import { writeFileSync } from 'node:fs'
import { defineStacks } from '../lib/stacks.js'

writeFileSync('outbox.json', JSON.stringify(defineStacks().shop.outbox.localConfig, null, 2))

const { createClient, createCluster } = require("redis");
const { setTimeout } = require("timers/promises");

async function main(mode, key, ...ports) {
  const nodes = ports.map((p) => ({ url: `redis://127.0.0.1:${p}` }));
  const client = mode === "cluster" ? createCluster({ rootNodes: nodes }) : createClient(nodes[0]);
  client.on("error", (e) => console.error(e.message));
  await client.connect();
  for (let n = 1; ; n++, await setTimeout(50)) {
    const began = Date.now() / 1000;
    try {
      await client.sAdd(key, String(n));
      console.log(n, began, Date.now() / 1000);
    } catch (e) {
      console.error(e.message);
    }
  }
}

main(...process.argv.slice(2));

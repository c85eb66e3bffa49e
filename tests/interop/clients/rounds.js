// What the programs for Node.js have in common: see clients.c.
'use strict';
const fs = require('fs');

const KEYS = 100, PAUSE_MS = 10, HANGS_MS = 15000, BATCH = 1000;
const SCRIPT = "return redis.call('INCR', KEYS[1])";

const sleep = (ms) => new Promise((done) => setTimeout(done, ms));
const times = (count, make) => Array.from({ length: count }, (_, i) => make(i));

function expectEqual(what, value, wanted) {
    if (value !== wanted)
        throw new Error(`${what} is ${value}, not ${wanted}`);
}

// While a slot moves, its keys may be at two nodes, and a transaction with several of them is refused
// as a whole. node-redis 5.12 learns only from a plain command that another node has the slot now.
async function again(client, key, run) {
    for (;;) {
        try {
            return await run();
        } catch (error) {
            if (!/TRYAGAIN|EXECABORT|MOVED|ASK/.test(`${error.message} ${error.previousErrors}`))
                throw error;
            await client.get(key);
            await sleep(10);
        }
    }
}

// How often the client has given up a command that increments a key. The server may have run it or not.
const unsure = new Map();

function expectCount(key, value, count) {
    const least = count - (unsure.get(key) ?? 0);
    if (!(value >= least && value <= count))
        throw new Error(`${key} is ${value}, not ${least === count ? count : `${least} to ${count}`}`);
}

// Runs a command that increments the keys once and replies with their values, which must be `count`.
async function attempt(client, keys, count, run) {
    try {
        const values = [await run()].flat();
        keys.forEach((key, i) => expectCount(key, Number(values[i]), count));
    } catch (error) {
        if (!client.hasGivenUp?.(error))
            throw error;
        for (const key of keys)
            unsure.set(key, (unsure.get(key) ?? 0) + 1);
    }
}

// Messages are numbers. None may come twice, and when all is quiet, none late: see clients.c.
class Messages {
    received = new Set();
    quietFrom = Infinity;
    sent = 0;
    last = 0;
    count = 0;
    wrong = '';

    constructor(client, channel) {
        Object.assign(this, { client, channel });
    }

    subscribe() {
        return this.client.subscribe(this.channel, this.receive);
    }

    receive = (text) => {
        const number = Number(text), late = number > this.quietFrom && number < this.last;
        if (this.received.has(number) || late)
            this.wrong ||= `message ${text} came ${late ? 'late' : 'twice'}, the last one was ${this.last}`;
        this.received.add(number);
        this.last = Math.max(number, this.last);
        this.count++;
    };

    publish() {
        return this.client.publish(this.channel, String(++this.sent));
    }

    async waitForLast() {
        for (let i = 0; this.last !== this.sent && i < 100; i++)
            await sleep(10);
        return this.last === this.sent;
    }

    // node-redis 5.12 does not subscribe again after a replica has taken over, whatever the server.
    async recover() {
        for (let i = 1; ; i++) {
            await this.publish();
            if (await this.waitForLast())
                return;
            if (i === 10)
                throw new Error(`no message comes any more; the last one was ${this.last} of ${this.sent}`);
            await this.subscribe();
        }
    }
}

// When all is quiet again, replies, messages and elements of a list come in the order in which they were sent.
async function checkOrder(client, name, messages) {
    const replies = await Promise.all(times(BATCH, () => client.increment(`${name}:order`)));
    replies.forEach((value, i) => expectEqual(`reply ${i}`, value, i + 1));

    await messages.recover();
    messages.quietFrom = messages.sent;
    const before = messages.count;
    await Promise.all(times(BATCH, () => messages.publish()));
    await messages.waitForLast();
    expectEqual('the number of messages', messages.count - before, BATCH);

    const popped = client.popOneByOne(`${name}:jobs`, BATCH);
    await Promise.all(times(BATCH, (i) => client.push(`${name}:jobs`, String(i))));
    (await popped).forEach((job, i) => expectEqual(`job ${i}`, job, String(i)));
}

async function run(name, client, stopFile) {
    const keys = times(KEYS, (i) => `${name}:${i}`), script = `${name}:script`;
    const pair = [`{${name}}:a`, `{${name}}:b`], messages = new Messages(client, `${name}:channel`);
    let count = 0, step = 'connects', before = -1;
    setInterval(() => {
        if (count === before) {
            console.log(`${name}: no answer for ${HANGS_MS / 1000} s when it ${step}, round ${count}`);
            process.exit(1);
        }
        before = count;
    }, HANGS_MS).unref();
    await client.open?.();
    await messages.subscribe();
    while (!fs.existsSync(stopFile)) {
        count++;
        step = 'sends a pipeline';
        await Promise.all(keys.map((key) => attempt(client, [key], count, () => client.increment(key))));
        step = 'writes and reads a value';
        const value = `${count} `.repeat(count * 97 % 20000), holder = `${name}:value:${count % 1000}`;
        await attempt(client, [], count, async () => {
            await client.set(holder, value);
            expectEqual(holder, await client.get(holder), value);
        });
        step = 'runs a script';
        await attempt(client, [script], count, () => client.runScript(SCRIPT, script));
        step = 'runs a transaction';
        await attempt(client, pair, count,
            () => again(client, pair[0], () => client.incrementTogether(...pair)));
        step = 'publishes';
        await attempt(client, [], count, () => again(client, messages.channel, () => messages.publish()));
        await sleep(PAUSE_MS);
    }
    step = 'compares';
    before = -1;
    for (const key of [...keys, script, ...pair])
        expectCount(key, Number(await client.get(key)), count);
    step = 'checks the order';
    await checkOrder(client, name, messages);
    if (messages.wrong)
        throw new Error(messages.wrong);
    const given = unsure.size ? `, ${unsure.size} counters with commands that were given up` : '';
    console.log(`${name}: ${count} rounds, ${messages.count - BATCH} of ${messages.sent - BATCH} messages${given}`);
}

exports.rounds = (name, client) => {
    run(name, client, process.argv[2]).then(
        () => client.close(),
        (error) => {
            console.log(`${name}: ${error.stack}`);
            process.exit(1);
        });
};

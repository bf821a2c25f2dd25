//! Runs the commands of src/grpc/application.ts with the default settings of the SDK. Arguments: address, and perhaps two keys.
use std::collections::HashMap;
use std::error::Error;
use std::time::Duration;

use rocketmq::conf::{ClientOption, ProducerOption, SimpleConsumerOption};
use rocketmq::model::common::{FilterExpression, FilterType};
use rocketmq::model::message::{MessageBuilder, MessageView};
use rocketmq::model::transaction::{Transaction, TransactionResolution};
use rocketmq::{Producer, SimpleConsumer};
use tokio::io::{stdin, AsyncBufReadExt, BufReader};

#[derive(Default)]
struct Application {
    option: ClientOption,
    producer: Option<Producer>,
    consumer: Option<(SimpleConsumer, String, FilterExpression)>,
    held: HashMap<String, MessageView>,
}

#[tokio::main]
async fn main() {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let mut application = Application::default();
    application.option.set_access_url(&arguments[0]);
    application.option.set_enable_tls(std::env::var("INTEROP_TLS").is_ok());
    application.option.set_long_polling_timeout(Duration::from_secs(5));
    if let [_, access_key, secret_key] = &arguments[..] {
        application.option.set_access_key(access_key);
        application.option.set_secret_key(secret_key);
    }
    let mut lines = BufReader::new(stdin()).lines();
    while let Ok(Some(line)) = lines.next_line().await {
        match application.run(&line.split('\t').collect::<Vec<_>>()).await {
            Ok(answer) => println!("ok\t{answer}"),
            Err(error) => println!("error\t{}", format!("{error:?}").replace('\n', " ")),
        }
    }
}

impl Application {
    async fn run(&mut self, words: &[&str]) -> Result<String, Box<dyn Error>> {
        match *words {
            ["producer", ref topics @ ..] => {
                let mut option = ProducerOption::default();
                option.set_topics(topics.to_vec());
                let checker = Box::new(|_, message| {
                    show("checked", &message);
                    TransactionResolution::COMMIT
                });
                let mut producer = Producer::new_transaction_producer(option, self.option.clone(), checker)?;
                producer.start().await?;
                self.producer = Some(producer);
            }
            ["send", topic, body, tag, group, due_ms] => {
                let mut builder = message(topic, body).set_tag(tag);
                if !group.is_empty() {
                    builder = builder.set_message_group(group);
                }
                if !due_ms.is_empty() {
                    builder = builder.set_delivery_timestamp(due_ms.parse::<i64>()? / 1000);
                }
                let receipt = self.producer.as_ref().ok_or("no producer")?.send(builder.build()?).await?;
                return Ok(receipt.message_id().to_string());
            }
            ["transaction", topic, body, end] => {
                let half = message(topic, body).enable_transaction().build()?;
                let transaction = self.producer.as_ref().ok_or("no producer")?.send_transaction_message(half).await?;
                match end {
                    "commit" => transaction.commit().await?,
                    "rollback" => transaction.rollback().await?,
                    _ => {}
                }
            }
            ["simple", group, topic, kind, expression] => {
                let mut option = SimpleConsumerOption::default();
                option.set_consumer_group(group);
                option.set_topics(vec![topic]);
                let mut consumer = SimpleConsumer::new(option, self.option.clone())?;
                consumer.start().await?;
                let kind = if kind == "SQL" { FilterType::Sql } else { FilterType::Tag };
                self.consumer = Some((consumer, topic.to_string(), FilterExpression::new(kind, expression)));
            }
            ["receive", seconds] => {
                let (consumer, topic, filter) = self.consumer.as_ref().ok_or("no consumer")?;
                for message in consumer.receive_with(topic, filter, 16, Duration::from_secs(seconds.parse()?)).await? {
                    self.held.insert(show("received", &message), message);
                }
            }
            ["ack", body] => {
                let message = self.held.remove(body).ok_or("no such message")?;
                self.consumer.as_ref().ok_or("no consumer")?.0.ack(&message).await?;
            }
            ["close"] => {
                if let Some(producer) = self.producer.take() {
                    producer.shutdown().await?;
                }
                if let Some((consumer, ..)) = self.consumer.take() {
                    consumer.shutdown().await?;
                }
            }
            _ => return Err("unknown command".into()),
        }
        Ok(String::new())
    }
}

fn message(topic: &str, body: &str) -> MessageBuilder {
    let builder = MessageBuilder::builder().set_topic(topic).set_body(body.into());
    builder.set_keys(vec!["key"]).set_properties(HashMap::from([("colour", "grün")]))
}

/// Returns the body.
fn show(event: &str, message: &MessageView) -> String {
    let body = String::from_utf8_lossy(message.body()).into_owned();
    let (attempt, keys) = (message.delivery_attempt().to_string(), message.keys().join(" "));
    let colour = message.properties().get("colour").map_or("", String::as_str);
    let tag = message.tag().unwrap_or("");
    println!("{}", [event, message.topic(), &body, message.message_id(), &attempt, tag, &keys, colour].join("\t"));
    body
}
